#include "journal/packed_record.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/inlining.h"

namespace casbook::journal {
namespace {

// An item begins with its mark, its size, and words 0 and 1 of the record.
constexpr size_t kItemSizeAt = 1;
constexpr size_t kItemWordsAt = 3;
constexpr size_t kItemCodesAt = 19;
constexpr size_t kFirstCodedWord = 2;
static_assert(sizeof(PackedRecordRoom) <= UINT16_MAX);

// The codes below these are the length of the word itself.
constexpr uint32_t kRepeatCode = 9;
constexpr uint32_t kFirstDifferenceCode = 10;
constexpr uint32_t kDifferenceBytesMax = 15 - kFirstDifferenceCode;

constexpr size_t count_code_bytes(size_t words) { return (words - kFirstCodedWord + 1) / 2; }

// Codes the words in order. Each call of `coder` returns its word, which later predictions use.
template <class Coder>
void code_words(uint64_t head, Position position, Coder& coder) {
  constexpr uint64_t kToNextWord = commit::make_where(0, 1, commit::Mode::set);
  coder.code(2, position.value);
  const uint64_t time_ms = coder.code(3, 0);
  uint64_t where = 0;
  uint64_t prior = 0;
  size_t at = log::kRecordHeadWords;
  for (uint32_t left = log::count_changes(head); left != 0; --left, at += 4) {
    const uint64_t previous = where;
    where = coder.code(at, previous + kToNextWord);
    prior = coder.code(at + 1, (where ^ previous) >> 8 == 0 ? prior : position.value);
    coder.code(at + 3, coder.code_value(at + 2, time_ms));
  }
  for (uint32_t left = log::count_notes(head); left != 0; --left) coder.code_value(at++, 0);
}

// The lengths are unpredictable, so both coders choose among them without branches.
class WordPacker {
 public:
  WordPacker(std::span<const uint64_t> record, std::byte* codes)
      : record_(record.data()), codes_(codes), end_(codes + count_code_bytes(record.size())) {}

  uint64_t code(size_t at, uint64_t predicted) { return put(at, choose(record_[at], predicted)); }
  // Also looks for an earlier copy of the word.
  uint64_t code_value(size_t at, uint64_t predicted) {
    constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
    const uint64_t word = record_[at];
    uint8_t& earlier = seen_[word * kOdd >> 57];
    Choice choice = choose(word, predicted);
    if (record_[earlier] == word && choice.bytes > 1) choice = {kRepeatCode, 1, earlier};
    earlier = static_cast<uint8_t>(at);  // A truncated index only misses.
    return put(at, choice);
  }
  std::byte* end() const { return end_; }

 private:
  struct Choice {
    uint32_t code;
    uint32_t bytes;
    uint64_t number;
  };

  static Choice choose(uint64_t word, uint64_t predicted) {
    const uint64_t limit = std::min(word, uint64_t{1} << 8 * kDifferenceBytesMax);
    const uint64_t is_difference = (word ^ predicted) < limit;
    const uint64_t number = word ^ (predicted & (0 - is_difference));
    const uint32_t bytes = count_significant_bytes(number);
    return {static_cast<uint32_t>(bytes + kFirstDifferenceCode * is_difference), bytes, number};
  }

  uint64_t put(size_t at, const Choice& choice) {
    const uint64_t word = record_[at];
    pair_ = at % 2 == 0 ? choice.code : pair_ | choice.code << 4;
    codes_[(at - kFirstCodedWord) / 2] = static_cast<std::byte>(pair_);
    std::memcpy(end_, &choice.number, sizeof choice.number);
    end_ += choice.bytes;
    return word;
  }

  const uint64_t* const record_;
  std::byte* const codes_;
  std::byte* end_;
  uint32_t pair_ = 0;
  uint8_t seen_[128] = {};  // indexes of words, by their hashes
};

class WordUnpacker {
 public:
  WordUnpacker(std::span<const std::byte> item, std::span<uint64_t> record)
      : item_(item), record_(record.data()), end_(kItemCodesAt + count_code_bytes(record.size())) {}

  uint64_t code(size_t at, uint64_t predicted) {
    static constexpr uint8_t kBytesOfCode[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 1, 0, 1, 2, 3, 4, 5};
    const auto pair = static_cast<uint32_t>(item_[kItemCodesAt + (at - kFirstCodedWord) / 2]);
    const uint32_t code = pair >> 4 * (at % 2) & 15;
    end_ += kBytesOfCode[code];
    // The eight bytes that end with the number are always within the item.
    uint64_t word = 0;
    std::memcpy(&word, &item_[std::min(end_, item_.size()) - sizeof word], sizeof word);
    const uint32_t half_shift = 32 - 4 * kBytesOfCode[code];
    word = word >> half_shift >> half_shift;
    word ^= predicted & (0 - uint64_t{code >= kFirstDifferenceCode});
    // The record's checksum finds an index that was too large.
    if (code == kRepeatCode) word = record_[std::min<uint64_t>(word, at - 1)];
    record_[at] = word;
    return word;
  }
  uint64_t code_value(size_t at, uint64_t predicted) { return code(at, predicted); }
  size_t end() const { return end_; }

 private:
  const std::span<const std::byte> item_;
  uint64_t* const record_;
  size_t end_;
};

}  // namespace

[[CASBOOK_FLATTEN]] std::span<const std::byte> pack_record(std::span<const uint64_t> record,
                                                           PackedRecordRoom& room) {
  CASBOOK_ASSERT(record.size() >= log::kRecordHeadWords &&
                 log::encoded_words(record[1]) == record.size());
  WordPacker packer(record, &room[kItemCodesAt]);
  code_words(record[1], {record[2]}, packer);
  const auto bytes = static_cast<uint16_t>(packer.end() - room.data());
  room[0] = kPackedRecordMark;
  std::memcpy(&room[kItemSizeAt], &bytes, sizeof bytes);
  std::memcpy(&room[kItemWordsAt], record.data(), kItemCodesAt - kItemWordsAt);
  return std::span(room).first(bytes);
}

std::span<const std::byte> find_packed_record(std::span<const std::byte> bytes) {
  if (bytes.size() < kItemCodesAt || bytes[0] != kPackedRecordMark) return {};
  uint16_t size = 0;
  std::memcpy(&size, &bytes[kItemSizeAt], sizeof size);
  return bytes.first(size >= kItemCodesAt && size <= bytes.size() ? size : 0);
}

[[CASBOOK_FLATTEN]] bool unpack_record(std::span<const std::byte> item, Position position,
                                       std::vector<uint64_t>& record) {
  if (item.size() < kItemCodesAt) return false;
  uint64_t head[kFirstCodedWord];
  std::memcpy(head, &item[kItemWordsAt], sizeof head);
  record.resize(log::encoded_words(head[1]));
  if (record.empty()) return false;
  std::memcpy(record.data(), head, sizeof head);
  WordUnpacker unpacker(item, record);
  if (unpacker.end() > item.size()) return false;
  code_words(head[1], position, unpacker);
  return unpacker.end() == item.size() && record[2] == position.value && log::is_record(record);
}

}  // namespace casbook::journal
