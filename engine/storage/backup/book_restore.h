// The directory that a restore fills, and the files that it gets besides its checkpoint.
//
// The empty file `restoring` is written first, and `state` last. While only the first exists, no
// daemon serves the directory, no restore reads it, and another restore into it begins afresh.
#pragma once

#include "backup/restore_source.h"
#include "journal/ownership.h"

namespace casbook::backup {

// Errors: damaged.
Result<void> expect_no_unfinished_restore(const journal::Storage& journal);

// Creates and marks the directory. Without an `owner`, root gives it to the owner of the directory
// or of its parent, or else to the service. Errors: book_exists if it has a journal or a backup.
Result<std::unique_ptr<journal::DirectoryStorage>> begin_restore(
    const std::string& path, std::optional<journal::Owner> owner);
// Removes what an interrupted restore has left. The caller holds the journal's lock.
Result<void> clear_earlier_restore(journal::DirectoryStorage& journal);
// Removes the mark. Precondition: `state` is synced.
void end_restore(journal::Storage& journal);

struct HistoryDirectories {
  std::string cold_directory{};  // as configured. The restore creates a directory in it.
  int64_t cold_before_ms = 0;
  std::string replaced_journal{};  // It is given up, so the restored journal may share its files.
};
// Begins the names of the directories that a restore creates on other disks.
constexpr const char* kRestoredPrefix = "restored-";

// Copies the ID runs for `start`, up to the position `spilled`. It reports a damaged run only
// after it has copied the others. Errors: damaged, any disk error.
Result<void> restore_runs(const Start& start, uint64_t spilled, const std::string& to);
// Replaces the runs in `to` by those that a conversion has written up to `spilled`. If the source
// lacks them, no runs remain, so that the daemon rebuilds them from the history.
Result<void> restore_later_runs(const RestoreSource& from, uint64_t spilled, const std::string& to);
// The last run for a beginning (history/retention.h) may have been merged by a later incarnation,
// which `book` does not know. This gives it to the incarnation of its last position.
Result<void> adopt_last_run(const commit::Store& book, const std::string& directory);
// Copies the history up to a checkpoint, and returns the records that are missing or dropped. A
// missing beginning becomes dropped history if the source has no archive or is not converted.
Result<std::vector<history::Range>> restore_history(const RestoreSource& from,
                                                    const journal::CheckpointHeader& checkpoint,
                                                    const HistoryDirectories& places,
                                                    journal::Storage& to);

// Warns if a source whose history should be complete lacks a part of it.
void warn_of_gaps(const RestoreSource& source, std::span<const history::Range> gaps);

}  // namespace casbook::backup
