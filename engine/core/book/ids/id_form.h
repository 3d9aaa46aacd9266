// An id in the form by which the table of payment ids keeps and compares it.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <casbook/types.h>

#include "base/id_bits.h"
#include "base/older_ids.h"

namespace casbook::book {

constexpr auto kNumberKind = static_cast<uint8_t>(ExternalId::Kind::number);
constexpr auto kUuidKind = static_cast<uint8_t>(ExternalId::Kind::uuid);
constexpr auto kTextKind = static_cast<uint8_t>(ExternalId::Kind::text);
constexpr uint8_t kUlidKind = 4;  // beside ExternalId::Kind

// As it is, but of a ULID and of a UUID in any form the 128 bits that its characters say, so that
// all forms are one entry. A longer text takes two, and one of more than 40 bytes is its digest.
struct IdForm {
  std::array<uint64_t, 5> words;
  uint8_t kind, bytes;  // kind: ExternalId::Kind, or that of id_form.cc
  // The bits of a UUIDv7, sent without hyphens: it has no date, for one in 64 random ids of 32
  // hexadecimal digits looks like that. No part of what makes ids equal.
  bool is_undated;

  // True where release 0.1 kept what was sent in another form, that of take_older().
  bool take(const ExternalId& id) {
    if (id.kind() == ExternalId::Kind::text && !id.has_digest()) return take_text(id);
    take_words(id);
    return base::OlderIds::had_blanks(id);
  }
  // That release told texts apart byte for byte, but had the bits of a ULID in upper case. Those
  // that it took for ULIDs of other years than take() does it refused by their date.
  void take_older(const ExternalId& id);

  bool is_long() const { return bytes > 16; }
  bool is_same(const IdForm& other) const {
    return kind == other.kind && bytes == other.bytes &&
           std::equal(words.begin(), words.begin() + (is_long() ? 5 : 2), other.words.begin());
  }
  // As ExternalId::own_time_ms() of what was sent: -1 where that carries none.
  int64_t own_time_ms() const {
    const base::IdBits bits{words[1], words[0]};
    const bool is_dated =
        kind == kUlidKind || (kind == kUuidKind && !is_undated && bits.is_version_7());
    return is_dated ? bits.time_ms() : -1;
  }

 private:
  bool take_text(const ExternalId& id);
  bool take_trimmed(const ExternalId& id);
  void take_words(const ExternalId& id) {
    words = id.words();
    kind = static_cast<uint8_t>(id.kind());
    bytes = id.has_digest() ? sizeof words : id.size();
    is_undated = false;
  }
  void take_bits(uint64_t high, uint64_t low, uint8_t of_kind);
};

}  // namespace casbook::book
