// Finds the holds that are due, without reading the whole table of holds each time.
//
// For each block of cells it keeps a time before which none of them is due. It learns these times
// from one pass over the table, and then from the log. They may be too early, which costs one look
// at the block, but never too late. All of this is private memory, and nothing here writes the
// book.
#pragma once

#include <vector>

#include "book/accounts/hold_table.h"

namespace casbook::book {

class DueHolds {
 public:
  static constexpr uint32_t kBlockCells = 64;

  // The arguments must outlive this.
  DueHolds(const commit::Store& store, const Tables& tables) : store_(store), tables_(tables) {}

  // Reads what was committed since the last call. If the ring has lost some of that, a term has
  // begun or the table has grown, it starts another pass over the table. It continues a pass by up
  // to `cells_max` cells.
  void follow(uint32_t cells_max);
  bool may_have_due(int64_t age_ms) const { return earliest_ms_ <= age_ms; }
  // Calls `take` for the holds that are due at this age, until it returns false. A hold that is
  // still open afterwards is offered again by the next call.
  void visit_due(int64_t age_ms, const HoldTable::Visit& take);

 private:
  // Returns false if records are missing.
  bool read_log();
  void note(uint64_t cell, int64_t due_ms);
  // Returns false if `take` has.
  bool visit_block(size_t block, int64_t age_ms, const HoldTable::Visit& take);

  const commit::Store& store_;
  const Tables& tables_;
  std::vector<int64_t> due_ms_;      // by block
  int64_t earliest_ms_ = kNeverDue;  // of all blocks
  uint64_t term_ = 0, next_lsn_ = 0, cell_count_ = 0;
  uint64_t next_cell_ = 0, cells_left_ = 0;  // of the pass
  size_t next_block_ = 0;
};

}  // namespace casbook::book
