// Proves that no payment ID was executed twice, in two steps.
//
// 1. The table and the runs are read in the order of their hashes. No merge drops a duplicate, so
//    two executions of one ID meet there.
// 2. Every execution in the history must be among them, or step 1 could have missed it.
//
// It writes nothing, and stops no payment. Its memory depends on the table, but hardly on the
// runs.
#pragma once

#include <casbook/book.h>

namespace casbook::spill {

struct IdAudit {
  uint64_t ids = 0;                   // executions that the book remembers
  uint64_t compared = 0;              // executions in the history, which may have gaps
  std::vector<std::string> problems;  // the newest 100
};

// Errors: damaged, also if a run is missing; past_missing; disk errors.
Result<IdAudit> audit_ids(const Book& book);

}  // namespace casbook::spill
