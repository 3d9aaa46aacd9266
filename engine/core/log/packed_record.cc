#include "log/packed_record.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/inlining.h"

namespace casbook::log {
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
constexpr size_t count_item_bytes_max(size_t words) {
  return kItemCodesAt + count_code_bytes(words) + (words - kFirstCodedWord) * sizeof(uint64_t);
}
static_assert(count_item_bytes_max(kRecordHeadWords) <= count_packing_bytes(kRecordHeadWords) &&
              count_item_bytes_max(kRecordWordsMax) <= sizeof(PackedRecordRoom));

// The codes of a record, a byte for each word. It has room to convert eight of them at a time.
using WordCodes = std::array<uint8_t, kRecordWordsMax + sizeof(uint64_t)>;

// Both may touch three bytes after the codes of the item.
void join_codes(const WordCodes& codes, size_t words, std::byte* to) {
  for (size_t at = kFirstCodedWord; at < words; at += sizeof(uint64_t), to += sizeof(uint32_t)) {
    uint64_t bits = 0;
    std::memcpy(&bits, &codes[at], sizeof bits);
    bits = (bits | bits >> 4) & 0x00ff00ff00ff00ff;
    bits = (bits | bits >> 8) & 0x0000ffff0000ffff;
    const auto joined = static_cast<uint32_t>(bits | bits >> 16);
    std::memcpy(to, &joined, sizeof joined);
  }
}

void split_codes(const std::byte* from, size_t words, WordCodes& codes) {
  for (size_t at = kFirstCodedWord; at < words; at += sizeof(uint64_t), from += sizeof(uint32_t)) {
    uint32_t joined = 0;
    std::memcpy(&joined, from, sizeof joined);
    uint64_t bits = (joined | uint64_t{joined} << 16) & 0x0000ffff0000ffff;
    bits = (bits | bits << 8) & 0x00ff00ff00ff00ff;
    bits = (bits | bits << 4) & 0x0f0f0f0f0f0f0f0f;
    std::memcpy(&codes[at], &bits, sizeof bits);
  }
}

// Codes the words in order. Each call of `coder` returns its word, which later predictions use.
template <class Coder>
void code_words(uint64_t head, Position position, Coder& coder) {
  constexpr uint64_t kToNextWord = commit::make_where(0, 1, commit::Mode::set);
  coder.code(2, position.value);
  const uint64_t time_ms = coder.code(3, 0);
  uint64_t where = 0;
  uint64_t prior = 0;
  size_t at = kRecordHeadWords;
  for (uint32_t left = count_changes(head); left != 0; --left, at += 4) {
    const uint64_t previous = where;
    where = coder.code(at, previous + kToNextWord);
    prior = coder.code(at + 1, (where ^ previous) >> 8 == 0 ? prior : position.value);
    coder.code(at + 3, coder.code_value(at + 2, time_ms));
  }
  for (uint32_t left = count_notes(head); left != 0; --left) coder.code_value(at++, 0);
}

// Records of one kind have their zeros and their predictable words in the same places, so branches
// pay for those. The lengths are unpredictable, and are found without branches.
class WordPacker {
 public:
  WordPacker(std::span<const uint64_t> record, WordCodes& codes, std::byte* numbers)
      : record_(record.data()), codes_(codes), end_(numbers) {}

  uint64_t code(size_t at, uint64_t predicted) {
    const uint64_t word = record_[at];
    if (word == 0)
      codes_[at] = 0;
    else if (word == predicted)
      codes_[at] = kFirstDifferenceCode;
    else
      put(at, choose(word, predicted));
    return word;
  }
  // Also looks for an earlier copy of the word.
  uint64_t code_value(size_t at, uint64_t predicted) {
    constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
    const uint64_t word = record_[at];
    // A truncated index only misses.
    const uint8_t earlier = std::exchange(seen_[word * kOdd >> 57], static_cast<uint8_t>(at));
    if (word == 0) {
      codes_[at] = 0;
      return 0;
    }
    Choice choice = choose(word, predicted);
    if (record_[earlier] == word && choice.bytes > 1) choice = {kRepeatCode, 1, earlier};
    put(at, choice);
    return word;
  }
  std::byte* end() const { return end_; }

 private:
  struct Choice {
    uint32_t code;
    uint32_t bytes;
    uint64_t number;
  };

  static Choice choose(uint64_t word, uint64_t predicted) {
    const uint64_t difference = word ^ predicted;
    if (difference < std::min(word, uint64_t{1} << 8 * kDifferenceBytesMax)) {
      const uint32_t bytes = count_significant_bytes(difference);
      return {kFirstDifferenceCode + bytes, bytes, difference};
    }
    const uint32_t bytes = count_significant_bytes(word);
    return {bytes, bytes, word};
  }

  void put(size_t at, const Choice& choice) {
    codes_[at] = static_cast<uint8_t>(choice.code);
    std::memcpy(end_, &choice.number, sizeof choice.number);
    end_ += choice.bytes;
  }

  const uint64_t* const record_;
  WordCodes& codes_;
  std::byte* end_;
  uint8_t seen_[128] = {};  // indexes of words, by their hashes
};

// What each code means. Masks are faster than shifts by a variable.
struct CodeMeanings {
  uint64_t bytes[16];
  uint64_t number_mask[16];
  uint64_t prediction_mask[16];
};

constexpr CodeMeanings kCodeMeanings = [] {
  CodeMeanings meanings{};
  for (uint32_t code = 0; code < std::size(meanings.bytes); ++code) {
    const uint32_t bytes = code == kRepeatCode ? 1 : code % kFirstDifferenceCode;
    meanings.bytes[code] = bytes;
    meanings.number_mask[code] = bytes == 0 ? 0 : UINT64_MAX >> (64 - 8 * bytes);
    meanings.prediction_mask[code] = code >= kFirstDifferenceCode ? UINT64_MAX : 0;
  }
  return meanings;
}();

class WordUnpacker {
 public:
  // Precondition: eight bytes can be read from `numbers` for each word, whatever the codes say.
  WordUnpacker(const WordCodes& codes, const std::byte* numbers, uint64_t* record)
      : codes_(codes), end_(numbers), record_(record) {}

  uint64_t code(size_t at, uint64_t predicted) {
    const size_t code = codes_[at];
    uint64_t word = 0;
    std::memcpy(&word, end_, sizeof word);
    end_ += kCodeMeanings.bytes[code];
    word &= kCodeMeanings.number_mask[code];
    word ^= predicted & kCodeMeanings.prediction_mask[code];
    // The record's checksum finds an index that was too large.
    if (code == kRepeatCode) [[unlikely]]
      word = record_[std::min<uint64_t>(word, at - 1)];
    record_[at] = word;
    return word;
  }
  uint64_t code_value(size_t at, uint64_t predicted) { return code(at, predicted); }
  const std::byte* end() const { return end_; }

 private:
  const WordCodes& codes_;
  const std::byte* end_;
  uint64_t* const record_;
};

}  // namespace

[[CASBOOK_FLATTEN]] std::span<const std::byte> pack_record(std::span<const uint64_t> record,
                                                           std::span<std::byte> room) {
  CASBOOK_ASSERT(record.size() >= kRecordHeadWords && encoded_words(record[1]) == record.size());
  CASBOOK_ASSERT(room.size() >= count_packing_bytes(record.size()));
  WordCodes codes;
  std::byte* const numbers = &room[kItemCodesAt + count_code_bytes(record.size())];
  WordPacker packer(record, codes, numbers);
  code_words(record[1], {record[2]}, packer);
  std::memset(&codes[record.size()], 0, sizeof(uint64_t));
  uint32_t first_numbers = 0;
  std::memcpy(&first_numbers, numbers, sizeof first_numbers);
  join_codes(codes, record.size(), &room[kItemCodesAt]);
  std::memcpy(numbers, &first_numbers, sizeof first_numbers);
  const auto bytes = static_cast<uint16_t>(packer.end() - room.data());
  room[0] = kPackedRecordMark;
  std::memcpy(&room[kItemSizeAt], &bytes, sizeof bytes);
  std::memcpy(&room[kItemWordsAt], record.data(), kItemCodesAt - kItemWordsAt);
  return room.first(bytes);
}

std::span<const std::byte> find_packed_record(std::span<const std::byte> bytes) {
  if (bytes.size() < kItemCodesAt || bytes[0] != kPackedRecordMark) return {};
  uint16_t size = 0;
  std::memcpy(&size, &bytes[kItemSizeAt], sizeof size);
  return bytes.first(size >= kItemCodesAt && size <= bytes.size() ? size : 0);
}

[[CASBOOK_FLATTEN]] bool unpack_record(std::span<const std::byte> item, Position position,
                                       EncodedRecord& record) {
  if (item.size() < kItemCodesAt) return false;
  uint64_t head[kFirstCodedWord];
  std::memcpy(head, &item[kItemWordsAt], sizeof head);
  record.count = encoded_words(head[1]);
  if (record.count == 0) return false;
  const size_t numbers_at = kItemCodesAt + count_code_bytes(record.count);
  const size_t bytes_max = count_item_bytes_max(record.count);
  if (item.size() < numbers_at || item.size() > bytes_max) return false;
  // Codes that reach beyond the item read the zeros of this copy, and are refused at the end.
  PackedRecordRoom padded;
  std::memcpy(padded.data(), item.data(), item.size());
  std::memset(&padded[item.size()], 0, bytes_max - item.size());
  WordCodes codes;
  split_codes(&padded[kItemCodesAt], record.count, codes);
  std::memcpy(record.words, head, sizeof head);
  WordUnpacker unpacker(codes, &padded[numbers_at], record.words);
  code_words(head[1], position, unpacker);
  return unpacker.end() == padded.data() + item.size() && record.position() == position &&
         is_record(record.span());
}

}  // namespace casbook::log
