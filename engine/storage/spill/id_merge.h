// Merges ID runs, so that their number grows with the logarithm of the IDs, and drops what has
// left the window on the way.
#pragma once

#include "book/spill/run_reader.h"
#include "journal/storage.h"

namespace casbook::spill {

// What may be dropped now. Refunded sums never are.
struct Expiry {
  uint64_t horizon = 0;  // everything up to this position is older than the window
  int64_t date_ms = 0;   // that the book expects
  int64_t window_ms = INT64_MAX;
};

// Chooses adjacent runs to rewrite as one, or none. The book is never rebuilt to a position before
// `oldest_state`. Precondition: `runs` are in order.
std::span<const book::RunHeader> choose_runs_to_merge(std::span<const book::RunHeader> runs,
                                                      const Expiry& expiry, uint64_t oldest_state);
uint64_t count_entries(std::span<const book::RunHeader> runs);

struct MergeTarget {
  journal::Storage& storage;
  std::string purpose;  // as for UnfinishedRun
  uint64_t salt;
  book::SpillRange within{0, UINT64_MAX};  // Other entries are left out.
  std::optional<uint64_t> incarnation{};   // in place of that of the last input
};
// Leaves the inputs in place, unless the result has the name of one.
// Precondition: they leave no gap. Errors: damaged, wait_cancelled, those of the storage.
Result<book::RunHeader> merge_id_runs(std::span<const book::RunReader> inputs,
                                      const MergeTarget& target, const Expiry& expiry,
                                      const std::function<bool()>& must_stop);

}  // namespace casbook::spill
