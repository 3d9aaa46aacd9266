// Keeps the index of a book's history up to date. Everything here blocks.
#pragma once

#include "history/catalog.h"
#include "history/index/run_file.h"
#include "history/index/run_writer.h"

namespace casbook::history {

class JournalPass;

struct IndexerOptions {
  // Fewer new records than this are left for readers to scan.
  uint64_t new_records_min = 16'384;
  // A new run is sorted in memory. At most 2^20.
  uint64_t new_records_max = uint64_t{1} << 20;
  // A search by time scans one chunk.
  uint64_t chunk_records = 4096;
  std::function<bool()> must_stop = [] { return false; };
  // A run with this many records, and all runs before it, are left to merge_large_runs().
  uint64_t large_records_min = UINT64_MAX;
  // It provides the newest records, if it is given.
  JournalPass* pass = nullptr;
  // Receives the LSN that has been reached, while a run is collected and when it is written.
  std::function<void(uint64_t)> note_progress = [](uint64_t) {};
};

// Removes useless runs, indexes the durable records that no run covers, and merges runs. Records
// that cannot be read are skipped, and the first such error is returned at the end. Otherwise it
// returns the LSN after which it has left the records for a later run.
// Preconditions: the journal has an archive, and no other indexer runs.
// Errors: not_served if the book names no journal; wait_cancelled, damaged, past_missing, those of
// the disk.
Result<uint64_t> update_index(const std::shared_ptr<Catalog>& catalog,
                              const IndexerOptions& options = {});
// Does the merges that may take minutes. It may run beside an update with the same options.
// Errors: as above.
Result<void> merge_large_runs(const std::shared_ptr<Catalog>& catalog,
                              const IndexerOptions& options);

// Merges adjacent index runs, so that their number grows with the logarithm of the history.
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

}  // namespace casbook::history
