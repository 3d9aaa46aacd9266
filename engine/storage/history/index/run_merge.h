// Merges adjacent index runs, so that their number grows with the logarithm of the history.
#pragma once

#include "history/index/run_file.h"
#include "history/index/run_writer.h"

namespace casbook::past {

struct MergeCandidate {
  uint64_t size = 0;
  bool is_apart = false;  // it must not be merged with the run before it
};
struct MergeChoice {
  size_t first = 0;
  size_t count = 0;  // 0 if nothing is worth merging
};
// Chooses the cheapest merge of `width` adjacent runs of one tier. A run's tier is the logarithm,
// to the base `width`, of the largest size among itself and the newer runs that it may be merged
// with. A small run between large ones thus belongs to their tier, and each tier is contiguous.
// Whatever the sizes are, fewer than `width` runs remain in each tier. Preconditions: `runs` are in
// order, and `width` is at least 2.
MergeChoice choose_merge(std::span<const MergeCandidate> runs, size_t width);
// Chooses among the runs of the index, and never across a gap.
MergeChoice choose_merge(std::span<const Range> runs);

// Keeps a merge of inputs with that many bytes from taking the room that the journal needs.
// Errors: no_space.
Result<void> expect_room_to_merge(const std::string& directory, uint64_t bytes);

// Writes the entries and chunks of all inputs, and finishes the writer.
// Precondition: the records of each input follow those of the one before it.
// Errors: damaged, wait_cancelled, those of the disk.
Result<void> merge_runs(std::span<const RunFile> inputs, RunWriter& writer,
                        const std::function<bool()>& must_stop);

}  // namespace casbook::past
