// The form in which the table of payment IDs stores and compares an ID.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <casbook/types.h>

#include "base/id_bits.h"

namespace casbook::book {

constexpr auto kNumberKind = static_cast<uint8_t>(ExternalId::Kind::number);
constexpr auto kUuidKind = static_cast<uint8_t>(ExternalId::Kind::uuid);
constexpr auto kTextKind = static_cast<uint8_t>(ExternalId::Kind::text);
constexpr uint8_t kUlidKind = 4;  // beside ExternalId::Kind

// A ULID or UUID is stored as its 128 bits, so all its spellings share one entry. A text of more
// than 16 bytes takes two entries, and one of more than 40 bytes is stored as its digest.
struct IdForm {
  std::array<uint64_t, 5> words;
  uint8_t kind, bytes;  // kind: ExternalId::Kind, or that of id_form.cc
  // Marks a UUIDv7 that was sent without hyphens. Its date is ignored, because one in 64 random IDs
  // of 32 hexadecimal digits looks the same. Comparisons ignore this flag.
  bool is_undated;

  void take(const ExternalId& id) {
    if (id.kind() == ExternalId::Kind::text && !id.has_digest()) return take_text(id);
    take_words(id);
  }

  bool is_long() const { return bytes > 16; }
  bool is_same(const IdForm& other) const {
    return kind == other.kind && bytes == other.bytes &&
           std::equal(words.begin(), words.begin() + (is_long() ? 5 : 2), other.words.begin());
  }
  // Returns ExternalId::own_time_ms() of the ID as it was sent, which is -1 without a timestamp.
  int64_t own_time_ms() const {
    const base::IdBits bits{words[1], words[0]};
    const bool is_dated =
        kind == kUlidKind || (kind == kUuidKind && !is_undated && bits.is_version_7());
    return is_dated ? bits.time_ms() : -1;
  }

 private:
  void take_text(const ExternalId& id);
  void take_words(const ExternalId& id) {
    words = id.words();
    kind = static_cast<uint8_t>(id.kind());
    bytes = id.has_digest() ? sizeof words : id.size();
    is_undated = false;
  }
  void take_bits(uint64_t high, uint64_t low, uint8_t of_kind);
};

}  // namespace casbook::book
