// Renumbering moves a book's whole history into term 1, so that its terms can be used again.
//
// Every position keeps its LSN. One history has one commit for each LSN, so the order of all
// positions stays the same, and so does every decision that the book takes by comparing them.
//
// This file is the only list of the places that store a position. Besides the versions, these are:
//
//   cell 0 of the holds   kRefundFloor, kSpilled
//   refunded sums         the first word of the key, which also decides where the cell belongs
//   a lease               kReleasedToken
//   an incarnation        where it left its parent, and the terms that it skipped
//
// The slot table and the payments across groups also have positions, of this book and of others.
// Such a book cannot be renumbered.
#pragma once

#include <string>

#include <casbook/types.h>

#include "arena/layout.h"
#include "commit/store.h"
#include "history/stored_records.h"
#include "log/record.h"

namespace casbook::renumber {

constexpr uint64_t kRenumberedTerm = 1;

constexpr uint64_t renumbered(uint64_t position) {
  return position == 0 ? 0 : Position::of(kRenumberedTerm, Position{position}.lsn()).value;
}

// The rules for the cells of one layout.
class PositionWords {
 public:
  explicit PositionWords(const arena::FixedHeader& layout);

  // Returns what a word holds afterwards. `first_word` is the value of the cell's word 0.
  uint64_t renumber_value(commit::Unit unit, uint32_t word, uint64_t value,
                          uint64_t first_word) const;
  void renumber_record(log::Record& record) const;

 private:
  const commit::Unit leases_;
  const commit::Unit holds_;
  const commit::Unit settings_;
  const arena::CellTableExtent incarnations_;
};

// Renumbers the cells of a book that no other process or thread can see.
// `history` has the records of this book, before they are renumbered. After an error the cells are
// unusable. Errors: book_full, if the table of holds is too full; read errors.
Result<void> renumber_cells(const commit::Store& store, const history::StoredRecords& history);

// Writes renumbered copies of a journal's history and ID runs. The originals are only read.

// Gives `to` an archive of the records up to `last`. Errors: as history::rewrite_history().
Result<void> renumber_history(const std::string& from, const std::string& to, Position last);
// Gives `to` the runs up to `spilled`. Errors: damaged, also if a run is missing; disk errors.
Result<void> renumber_id_runs(const std::string& from, const std::string& to, uint64_t spilled);

}  // namespace casbook::renumber
