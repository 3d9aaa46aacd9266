// Restoring a book as it was at a chosen time, from a journal or a copy of its directory.
#pragma once

#include "daemon/serving/build_arena.h"
#include "journal/backup.h"

namespace casbook::daemon {

struct RestoredUntil {
  journal::CheckpointInfo checkpoint;
  int64_t last_time_ms = 0;  // of its last dated record; 0: none was behind the checkpoint
  bool is_cut = false;       // false: the source has nothing later
};

// As journal::restore(), with the records before the first one that is dated after `time_ms`. The
// book is built in a file of `shm_directory` that never gets a name. Errors also: bad_argument: the
// source begins after that time, or a resize lies in between; no_memory.
Result<RestoredUntil> restore_until(const journal::Storage& from, journal::Storage& to,
                                    const journal::RestoreRequest& request, int64_t time_ms,
                                    const std::string& shm_directory);
// Returns the earliest time that restore_until() takes; 0: the source begins with the book.
Result<int64_t> find_earliest_time(const journal::Storage& from);

// Returns the headers of the checkpoints, newest first; and one of the empty book, at time 0, where
// the segments begin with that.
Result<std::vector<journal::CheckpointHeader>> list_starts(const journal::Storage& from);
// Plans a file of that shape which belongs to this process's user.
Result<arena::CreateRequest> plan_scratch_book(const journal::BookShape& shape,
                                               const std::string& shm_directory);

struct HistoryCut {
  ArenaSource source;  // `to_lsn` is the last record that stays; `header` has the book's shape
  uint64_t index = 0;  // of that record's entry
};
// Builds the book up to the cut, and restores it. Precondition: `to` holds no journal.
Result<journal::CheckpointInfo> restore_cut(const journal::Storage& from, journal::Storage& to,
                                            const journal::RestoreRequest& request,
                                            const HistoryCut& cut);

}  // namespace casbook::daemon
