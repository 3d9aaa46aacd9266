// The directory `ids` of a journal or a backup: which runs it has, and how they follow each other.
#pragma once

#include <vector>

#include "book/spill/run_reader.h"
#include "journal/storage.h"

namespace casbook::spill {

using book::SpillRange;

// Returns the ranges of the files, ordered by their beginnings. A missing directory has none.
Result<std::vector<SpillRange>> list_runs(const std::string& directory);
// Returns the fewest of the ordered `ranges` that cover all that they cover together.
std::vector<SpillRange> choose_chain(std::span<const SpillRange> ranges);
// Returns what the ordered `ranges` leave uncovered of the positions up to `until`.
std::vector<SpillRange> find_gaps(std::span<const SpillRange> ranges, uint64_t until);
bool is_covered(SpillRange range, std::span<const SpillRange> ranges);

// Opens a chain of runs, which then stay readable while the daemon merges them.
struct OpenChain {
  std::vector<book::RunReader> runs;
  Result<void> first_error;  // of a file that was left out

  std::vector<SpillRange> ranges() const;
};
Result<OpenChain> open_chain(const std::string& directory);

// Removes what comes after `spilled`, because a rebuilt book may go on with another history from
// there. It also removes unfinished files. May be repeated after a crash. Nobody else may be
// writing runs.
Result<void> trim_runs(const std::string& directory, uint64_t spilled);

// Leaves a note that makes the daemon verify the run. A failure is ignored, because the next reader
// leaves the note again.
void mark_suspect(const std::string& directory, SpillRange range);
void unmark_suspect(const std::string& directory, SpillRange range);
bool is_suspect(const std::string& directory, SpillRange range);

struct RunTotals {
  uint64_t files = 0;
  uint64_t ids = 0;
  uint64_t bytes = 0;
};
// Reads every page. Errors: damaged, also if the runs leave a gap or end before `spilled`; those of
// the disk.
Result<RunTotals> verify_runs(const std::string& directory, uint64_t spilled = 0);

// Returns the earliest position to which the journal can rebuild its book, or 0 if it is not known.
uint64_t find_oldest_state(const std::string& journal_directory);

// Returns the position up to which the book in a checkpoint needs runs.
Result<uint64_t> read_spilled_position(const journal::Storage& storage,
                                       const std::string& checkpoint);

}  // namespace casbook::spill
