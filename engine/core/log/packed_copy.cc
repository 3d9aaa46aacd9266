#include "log/packed_copy.h"

#include <cstring>

#include "base/checksum.h"

namespace casbook::log {

namespace {

uint64_t sum_packed_copy(std::span<const uint64_t> words) {
  base::Checksum sum;
  sum.add(&words[1], words.size() - 1);
  return sum.value();
}

constexpr size_t count_packed_copy_words(size_t item_bytes) {
  return kPackedCopyHeadWords + (item_bytes + 7) / 8;
}

}  // namespace

std::span<const uint64_t> PackedCopy::pack(const RecordImage& image) {
  if (image.words() < kPlainWordsMin || image.words() > kPlainWordsMax) return {};
  uint64_t plain[kPlainWordsMax];
  std::ranges::copy(image.head, plain);
  std::ranges::copy(image.notes, std::ranges::copy(image.changes, plain + kRecordHeadWords).out);
  const auto room = std::as_writable_bytes(std::span(words_).subspan(kPackedCopyHeadWords));
  const size_t item_bytes = pack_record({plain, image.words()}, room).size();
  const std::span copy(words_, count_packed_copy_words(item_bytes));
  if (copy.size() >= image.words()) return {};
  std::memset(&room[item_bytes], 0, sizeof(uint64_t));
  constexpr uint64_t kKindMask = uint64_t{0xff} << 32;
  copy[1] = item_bytes | (image.head[1] & kKindMask) | uint64_t{kPackedCopyFormat} << 56;
  copy[2] = image.head[2];
  copy[0] = sum_packed_copy(copy);
  return copy;
}

uint32_t count_copy_words(uint64_t head) {
  if (!is_packed_copy(head)) return encoded_words(head);
  const size_t words = count_packed_copy_words(head & UINT32_MAX);
  return words <= kRecordWordsMax ? static_cast<uint32_t>(words) : 0;
}

std::span<const std::byte> find_item(std::span<const uint64_t> packed_copy) {
  if (packed_copy[0] != sum_packed_copy(packed_copy)) return {};
  return std::as_bytes(packed_copy.subspan(kPackedCopyHeadWords))
      .first(packed_copy[1] & UINT32_MAX);
}

}  // namespace casbook::log
