// The spellings of an ID. Most texts have only one, which is quick to tell.
#pragma once

#include <string>
#include <string_view>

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

// Returns the text without the spaces, tabs and no-break spaces around it.
inline std::string_view trim_blanks(std::string_view text) {
  const auto is_visible_ascii = [](char c) { return c > ' ' && c < '\x7f'; };
  if (!text.empty() && is_visible_ascii(text.front()) && is_visible_ascii(text.back())) [[likely]]
    return text;
  for (size_t size = 0; size != text.size();) {
    size = text.size();
    for (const std::string_view blank : {" ", "\t", "\xc2\xa0"}) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

// Compares the kind and the bytes of two IDs, so that two spellings of one ID differ.
inline bool is_same_text(const ExternalId& a, const ExternalId& b) {
  return a.kind() == b.kind() && a.size() == b.size() && a.words() == b.words();
}

// Returns the text that all spellings of an ID share. A long ID gives its text, not its digest.
inline std::string canonical_text(const ExternalId& id) {
  return id.has_digest() ? id.text() : id.canonical().text();
}

}  // namespace casbook::base
