// Restoring a book as it was at a chosen time, from a journal or a copy of its directory.
#pragma once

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

}  // namespace casbook::daemon
