// Creates a journal from a backup or from another journal, as of its end or of an earlier moment.
#pragma once

#include "backup/book_restore.h"
#include "journal/restore_terms.h"
#include "maintenance/rebuild/history_replay.h"

namespace casbook::daemon {

struct RestoreOptions {
  std::string directory{};  // of the new journal
  std::string shm_directory{};
  std::string book{};  // If it is empty, the book keeps its name.
  std::optional<journal::Owner> owner{};
  ReplayLimit limit{};  // A time keeps what history/calendar.h places up to it.
  std::optional<Position> until{};
  backup::HistoryDirectories places{};
  Position start_max{UINT64_MAX};  // Later checkpoints are not trusted.
  // These are as in journal::RestoreRequest. By default there is a note beside the new journal.
  uint64_t used_term = 0;
  std::optional<std::vector<journal::RestoreNote>> notes{};
  bool needs_note = true;
};

struct RestoredBook {
  journal::CheckpointInfo checkpoint;
  int64_t last_time_ms = 0;  // of the last dated record, or 0 if it was not read
  bool is_cut = false;
  int64_t as_of_ms = 0;  // of the last record, or else of a backup's checkpoint; 0 if unknown
};

// Returns the name that the book had last.
std::string book_name_in(const backup::RestoreSource& source);

// After an error or a crash no daemon serves the directory, and the call can be repeated.
// Errors: bad_argument, book_exists, damaged, no_memory, any disk error.
Result<RestoredBook> restore_book(const backup::RestoreSource& from, const RestoreOptions& options);

}  // namespace casbook::daemon
