// What an archive says about its oldest history: how much of it an operator has dropped, at which
// checkpoint the rest begins, and to which directory old files move.
#pragma once

#include <span>
#include <string>

#include <casbook/result.h>

#include "journal/checkpoint.h"

namespace casbook::history {

struct Retention {
  uint64_t dropped_lsn = 0;  // The records up to here are given up on purpose.
  // The history is complete from this time on. It is 0 if the drop has no date.
  int64_t begins_ms = 0;

  bool operator==(const Retention&) const = default;
};

// A journal without an archive has dropped nothing. Errors: any disk error.
Result<Retention> read_retention(const std::string& journal_directory);
// Returns what the marks among the names of an archive's files state.
Retention find_retention(std::span<const std::string> names);
// Durably gives up the records up to that LSN. The daemon then deletes them. The mark only moves
// forward, so several processes may call this at once. Precondition: the journal has an archive.
Result<void> mark_dropped(const std::string& journal_directory, Retention retention);

// Returns the directory with this journal's old archive files, or "" if it has no such directory.
// Errors: damaged, any disk error.
Result<std::string> read_cold_path(const std::string& journal_directory);
// Records that directory, which may be "". Only the daemon calls it.
Result<void> write_cold_path(const std::string& journal_directory, const std::string& path);

// The checkpoint at which the history begins after a drop. A restore to any kept time starts there.
//
// It is in the archive's directory, where no daemon takes it for the book's state. Its ID runs are
// the journal's. A crash may leave one for a drop that was not made, which is still a valid start,
// or one from before the last drop, which is ignored.

// Returns the names of the checkpoints in the archive that are not before the dropped records' end,
// newest first. A journal without an archive has none.
Result<std::vector<std::string>> list_beginnings(const std::string& journal_directory);
// Removes the others.
Result<void> remove_former_beginnings(const std::string& journal_directory);

}  // namespace casbook::history
