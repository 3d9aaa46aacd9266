// A lost ID run is rebuilt from the records. For records that an operator has dropped, the archive
// therefore keeps a second copy of their entries, as ID runs in `archive/ids`. Each copy repairs
// the other. A crash leaves a part of the spare runs missing, which the next call writes.
#pragma once

#include "commit/store.h"
#include "spill/run_directory.h"

namespace casbook::spill {

std::string spare_runs_path(const std::string& journal_directory);

// Makes sure that the spare runs have every spilled entry that could not be rebuilt without the
// records up to `dropped_lsn`. The checkpoints have the entries that are not spilled yet.
// Errors: backpressure if such an entry is not durable yet; damaged; wait_cancelled; any disk
// error.
Result<void> keep_spare_runs(const commit::Store& store, const std::string& journal_directory,
                             uint64_t dropped_lsn, const std::function<bool()>& must_stop);

// Writes a run for as much of the beginning of `gap` as the spare runs have, which may be nothing.
Result<void> restore_from_spare_runs(const std::string& journal_directory, SpillRange gap,
                                     const std::function<bool()>& must_stop);

}  // namespace casbook::spill
