// The checkpoints of a backup, each with the ID runs that its book needs.
//
// A newer run cannot replace an older one, because a book that is not converted drops expired IDs,
// and its conversion brings them back. Each checkpoint therefore keeps the runs of its own time,
// and shares them with its neighbours where it can.
#pragma once

#include "backup/manifest.h"

namespace casbook::backup {

// Gives the backup in `to` the runs for a new checkpoint of the journal in `from`, whose book has
// spilled up to `spilled`. With `may_reuse`, it builds on the runs of the newest checkpoint if
// that is converted. Precondition: no checkpoint in `files` is newer.
// Errors: damaged, also if the runs have a gap; any disk error.
Result<void> save_runs(const std::string& from, const std::string& to, Position checkpoint,
                       uint64_t spilled, FileList& files, bool may_reuse);

// Returns whether the checkpoint at that position can be read, and is one of a converted book.
bool has_converted_checkpoint(const journal::Storage& storage, Position position);

// Compares the newest entry in the runs of the backup's newest checkpoint with the journal's runs.
// An entry that the book has forgotten counts as different. Errors: any disk error.
Result<HistoryMatch> compare_runs(const std::string& from, const std::string& to,
                                  const FileList& files);

// Takes checkpoints off the list, so that their distance grows with their age, and then the runs
// that no checkpoint needs. The oldest and the newest two stay, and so does one that is the only
// way to the records after a gap.
void thin_checkpoints(FileList& files);

}  // namespace casbook::backup
