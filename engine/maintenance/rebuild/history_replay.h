// Builds a book as it was at an earlier moment, from a checkpoint and the history after it.
//
// The replay repeats what the daemon did. It writes an ID run at each spill, and copies the book
// into a new layout at each resize. It holds at most two books in memory, in files without a name.
#pragma once

#include "backup/restore_source.h"

namespace casbook::daemon {

struct ReplayLimit {
  int64_t time_ms = INT64_MAX;  // A resize right after the last record is repeated up to this time.
  uint64_t lsn = UINT64_MAX;    // of the last record
};

enum class IdRuns { written, omitted };
struct ReplayOptions {
  std::string shm_directory;
  IdRuns runs = IdRuns::written;
};

struct ReplayedBook {
  backup::Start checkpoint;
  uint64_t spilled = 0;
  Result<void> runs{};       // An error says why the source's ID runs are incomplete.
  int64_t last_time_ms = 0;  // It is 0 if no dated record was replayed.
  bool is_cut = false;       // The source has records beyond the limit.
};

// Writes the book's checkpoint into `to` with journal::kReceivedPrefix, and its ID runs under their
// own names. Errors: bad_argument if the history does not reach the limit; damaged; no_memory.
Result<ReplayedBook> replay_history(const backup::RestoreSource& from, const backup::Start& start,
                                    ReplayLimit limit, journal::Storage& to,
                                    const ReplayOptions& options);

// Replays a part of a source's history into a checkpoint that exists only during one call.

// Gets the storage that has the checkpoint, and its name and header.
using UseCheckpoint = std::function<Result<void>(const journal::Storage&, const backup::Start&)>;

// The book and its checkpoint take memory in `shm_directory`. It writes no ID runs.
// Errors: those of replay_history() and of `use`.
Result<void> with_replayed_checkpoint(const backup::RestoreSource& from, const backup::Start& start,
                                      ReplayLimit limit, const std::string& shm_directory,
                                      const UseCheckpoint& use);

}  // namespace casbook::daemon
