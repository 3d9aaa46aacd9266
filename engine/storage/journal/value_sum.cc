#include "journal/value_sum.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "log/record.h"

namespace casbook::journal {

namespace {

uint64_t weight_of(commit::Unit unit, uint32_t word) {
  const uint64_t place = unit * (kCellWordsMax + 1) + word;
  return base::hash_bytes(&place, sizeof place) | 1;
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
  constexpr size_t kWordsPerChange = sizeof(log::Change) / sizeof(uint64_t);
  const size_t end = log::kRecordHeadWords + kWordsPerChange * log::count_changes(words[1]);
  CASBOOK_ASSERT(end <= words.size());
  for (size_t at = log::kRecordHeadWords; at < end; at += kWordsPerChange) {
    const log::Change change{words[at], words[at + 1], words[at + 2], words[at + 3]};
    if (change.writes() && (late_versions_.empty() || !has_change(change.unit(), words[2])))
      sum_ += weight_of(change.unit(), change.word()) * (change.new_value - change.old_value);
  }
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
