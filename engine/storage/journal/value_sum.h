// A checksum of all values in a book that records can update without the book.
//
// It is the sum of weight(cell, word) * value over all words, modulo 2^64. A record adds
// weight * (new - old) for each word that it writes. So an earlier checkpoint and the journal since
// give the sum that the book must have now. Weights are odd, so any change to one word that is not
// in the journal changes the sum, also after later records have overwritten that word: the first of
// them carries the wrong old value.
#pragma once

#include <vector>

#include "journal/cell_item.h"

namespace casbook::journal {

class ValueSum {
 public:
  // `first_lsn` is that of the first record that will be added, and `initial` the sum before it.
  explicit ValueSum(uint64_t first_lsn, uint64_t initial = 0)
      : first_lsn_(first_lsn), sum_(initial) {}

  // Adds a cell of a checkpoint. All cells come before the records, in the order of their units.
  // It keeps 16 bytes for each cell that changed between `first_lsn` and its copy.
  void add_cell(const CellItem& item);
  // Adds the changes of a whole record, except those that an added cell already has.
  void add_record(std::span<const uint64_t> words);

  uint64_t value() const { return sum_; }

 private:
  bool has_change(commit::Unit unit, uint64_t position) const;

  uint64_t first_lsn_, sum_;
  std::vector<std::pair<commit::Unit, uint64_t>> late_versions_;
};

// What the records after one position and up to a later one add to the sum.
struct SumChange {
  Position after;
  uint64_t value = 0;
};

// Returns what the changes of a record add to the sum. They are the words of whole log::Changes.
uint64_t sum_changes(std::span<const uint64_t> changes);

// Returns the sum of a book in which no session commits.
uint64_t sum_values(const commit::Store& store);

}  // namespace casbook::journal
