// The form in which a block of the ring keeps a hold, a capture, a refund or another record of
// their size. The session packs the record once, while its words are in the cache. The journal, the
// other hosts and the archive then copy the item.
//
//   0  checksum of the other words, as in a record      2  position
//   1  bytes of the item:32 | kind:8 | 0:16 | format:8   3  the item, filled up with zeros
//
// The kind and the position are where a plain record has them.
#pragma once

#include "log/packed_record.h"

namespace casbook::log {

constexpr uint8_t kPackedCopyFormat = 4;
static_assert(kPackedCopyFormat != kRecordFormat);
constexpr uint32_t kPackedCopyHeadWords = 3;

constexpr bool is_packed_copy(uint64_t head) { return head >> 56 == kPackedCopyFormat; }

class PackedCopy {
 public:
  // Returns the words of the copy. It returns none for a record that stays plain.
  std::span<const uint64_t> pack(const RecordImage& image);

 private:
  // Packing a smaller record saves less than it costs its readers. The larger ones are rare.
  static constexpr uint32_t kPlainWordsMin = 48;
  static constexpr uint32_t kPlainWordsMax = 256;

  uint64_t words_[kPackedCopyHeadWords + count_packing_bytes(kPlainWordsMax) / 8 + 1];
};

// The words that these get are input.
// Returns the length that word 1 of a copy in either form claims, or 0 if it cannot be one.
uint32_t count_copy_words(uint64_t head);
// Returns the item, or nothing if the checksum is wrong. Precondition: the copy has that length.
std::span<const std::byte> find_item(std::span<const uint64_t> packed_copy);

}  // namespace casbook::log
