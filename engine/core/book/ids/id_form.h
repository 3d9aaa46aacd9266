// The form in which the table of payment IDs stores and compares an ID.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <optional>

#include <casbook/types.h>

#include "base/id_bits.h"
#include "book/ids/file_payment_ids.h"

namespace casbook::book {

constexpr auto kNumberKind = static_cast<uint8_t>(ExternalId::Kind::number);
constexpr auto kUuidKind = static_cast<uint8_t>(ExternalId::Kind::uuid);
constexpr auto kTextKind = static_cast<uint8_t>(ExternalId::Kind::text);
constexpr uint8_t kUlidKind = 4;  // beside ExternalId::Kind
constexpr uint8_t kDigestKind = 5;

constexpr uint8_t kEntryIdBytes = 16;
constexpr uint8_t kTaggedDigestBytes = kEntryIdBytes - sizeof(ShortTag);

// Every ID has a form of two words. A ULID or UUID is stored as its 128 bits, so all its spellings
// share one entry. A text of more than 16 bytes is stored as its BLAKE2b digest, which has no key
// because IDs move between groups.
//
// If `apply` sends an ID that names its file, the file's short tag replaces the last four bytes of
// the digest. A later run then finds the IDs of that file without their records. The text alone
// must not decide that, because a customer could then search for two texts with the same 96 bits.
//
// A book that is not converted stores up to 40 bytes of a text. Only those forms are long.
struct IdForm {
  std::array<uint64_t, 5> words;
  uint8_t kind, bytes;  // `bytes` excludes a tag
  // Marks a UUIDv7 that was sent without hyphens. Its date is ignored, because one in 64 random IDs
  // of 32 hexadecimal digits looks the same. Comparisons ignore this flag.
  bool is_undated;

  void take(const ExternalId& id) {
    if (id.kind() == ExternalId::Kind::text) return take_text(id);
    take_words(id);
  }

  // Returns the short tag of the file that the ID names, if the form shows it.
  std::optional<ShortTag> find_file_tag() const;
  bool is_long() const { return bytes > kEntryIdBytes; }
  bool is_same(const IdForm& other) const {
    if (kind == kDigestKind && other.kind == kDigestKind && bytes != other.bytes)
      return std::memcmp(words.data(), other.words.data(), kTaggedDigestBytes) == 0;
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
    bytes = id.size();
    is_undated = false;
  }
  void take_canonical(const ExternalId& id, bool is_from_file);
  void take_bits(uint64_t high, uint64_t low, uint8_t of_kind);
};

}  // namespace casbook::book
