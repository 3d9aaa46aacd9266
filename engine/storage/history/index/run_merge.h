// Merges adjacent index runs, so that their number grows with the logarithm of the history.
#pragma once

#include "history/index/run_file.h"
#include "history/index/run_writer.h"

namespace casbook::past {

// A larger run would take too long to merge, and would keep deleted history on the disk.
constexpr uint64_t kMergedRecordsMax = uint64_t{1} << 28;

struct MergeChoice {
  size_t first = 0;
  size_t count = 0;  // 0 if nothing is worth merging
};
struct MergePolicy {
  size_t inputs_min = 4;
  uint64_t growth_min = 3;  // of the result over its largest input
};
// Chooses the cheapest merge of adjacent runs that the policy allows. An entry is therefore
// rewritten only a logarithmic number of times. Precondition: `runs` are in order.
MergeChoice choose_merge(std::span<const Range> runs, const MergePolicy& policy = {});

// Writes the entries and chunks of all inputs, and finishes the writer.
// Errors: damaged, wait_cancelled, those of the disk.
Result<void> merge_runs(std::span<const RunFile> inputs, RunWriter& writer,
                        const std::function<bool()>& must_stop);

}  // namespace casbook::past
