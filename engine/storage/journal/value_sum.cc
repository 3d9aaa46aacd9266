#include "journal/value_sum.h"

#include <algorithm>

#include "base/assert.h"
#include "log/record.h"

namespace casbook::journal {

namespace {

constexpr size_t kWordsPerChange = sizeof(log::Change) / sizeof(uint64_t);

// Folding the product keeps the weights from being linear in the place, where equal and opposite
// errors in equally distant words would cancel.
uint64_t weight_of(commit::Unit unit, uint32_t word) {
  __extension__ using Wide = unsigned __int128;
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  constexpr uint64_t kOtherOdd = 0xc2b2ae3d27d4eb4f;
  const uint64_t place = unit * (kCellWordsMax + 1) + word;
  const Wide product = static_cast<Wide>((place + 1) * kOtherOdd) * kOdd;
  return (static_cast<uint64_t>(product >> 64) ^ static_cast<uint64_t>(product)) | 1;
}

}  // namespace

void ValueSum::add_cell(const CellItem& item) {
  size_t value = 0;
  for (uint32_t left = item.written; left != 0; left &= left - 1)
    sum_ += weight_of(item.unit, std::countr_zero(left)) * item.values[value++];
  if (Position{item.version}.lsn() >= first_lsn_)
    late_versions_.emplace_back(item.unit, item.version);
}

bool ValueSum::has_change(commit::Unit unit, uint64_t position) const {
  const auto late =
      std::lower_bound(late_versions_.begin(), late_versions_.end(), std::pair(unit, position));
  return late != late_versions_.end() && late->first == unit;
}

void ValueSum::add_record(std::span<const uint64_t> words) {
  const size_t end = log::kRecordHeadWords + kWordsPerChange * log::count_changes(words[1]);
  CASBOOK_ASSERT(end <= words.size());
  for (size_t at = log::kRecordHeadWords; at < end; at += kWordsPerChange)
    if (late_versions_.empty() || !has_change(log::Change{.where = words[at]}.unit(), words[2]))
      sum_ += sum_changes(words.subspan(at, kWordsPerChange));
}

uint64_t sum_changes(std::span<const uint64_t> changes) {
  CASBOOK_ASSERT(changes.size() % kWordsPerChange == 0);
  uint64_t sum = 0;
  for (size_t at = 0; at < changes.size(); at += kWordsPerChange) {
    const log::Change change{changes[at], changes[at + 1], changes[at + 2], changes[at + 3]};
    if (change.writes())
      sum += weight_of(change.unit(), change.word()) * (change.new_value - change.old_value);
  }
  return sum;
}

uint64_t sum_values(const commit::Store& store) {
  uint64_t sum = 0;
  commit::CellImage image;
  for (uint32_t t = 0; t < arena::kCellTableCount; ++t) {
    const auto table = static_cast<arena::CellTable>(t);
    const arena::CellTableExtent extent = store.mapping().cells(table);
    const uint32_t words = store.words_in(table);
    for (uint64_t i = 0; i < extent.count; ++i) {
      const commit::Unit unit = extent.first_unit + i * commit::units_of(words);
      commit::peek_cell(store, unit, words, image);
      for (uint32_t word = 0; word < words; ++word)
        if (image.value[word] != 0) sum += weight_of(unit, word) * image.value[word];
    }
  }
  return sum;
}

}  // namespace casbook::journal
