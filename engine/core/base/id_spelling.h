// Tells quickly that an ID has no other spelling, which is true of most texts.
#pragma once

#include <casbook/types.h>

namespace casbook::base {

constexpr size_t kUlidCharacters = 26;
constexpr size_t kPlainUuidCharacters = 32;
constexpr size_t kUuidCharacters = 36;
constexpr size_t kBracedUuidCharacters = 38;

// Returns true only for a text that ExternalId::canonical() keeps as it is: one that is stored
// whole, has no blank at either end, and has the length of no UUID or ULID.
inline bool is_canonical_text(uint64_t kind, size_t size, const uint64_t* words) {
  const auto is_visible = [words](size_t at) {
    const auto byte = static_cast<uint8_t>(words[at / 8] >> at % 8 * 8);
    return byte > ' ' && byte < 0x7f;
  };
  return kind == static_cast<uint64_t>(ExternalId::Kind::text) && size != 0 &&
         size <= sizeof(ExternalId().words()) && size != kUlidCharacters &&
         size != kPlainUuidCharacters && size != kBracedUuidCharacters && is_visible(0) &&
         is_visible(size - 1);
}

inline bool is_canonical_text(const ExternalId& id) {
  return is_canonical_text(static_cast<uint64_t>(id.kind()), id.size(), id.words().data());
}

}  // namespace casbook::base
