// Merges ID runs, so that their number grows with the logarithm of the IDs.
#pragma once

#include "book/spill/run_reader.h"
#include "journal/storage.h"

namespace casbook::spill {

// Chooses adjacent runs to rewrite as one, or none. The book is never rebuilt to a position before
// `oldest_state`. Precondition: `runs` are in order.
std::span<const book::RunHeader> choose_runs_to_merge(std::span<const book::RunHeader> runs,
                                                      uint64_t oldest_state);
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
                                      const MergeTarget& target,
                                      const std::function<bool()>& must_stop);

}  // namespace casbook::spill
