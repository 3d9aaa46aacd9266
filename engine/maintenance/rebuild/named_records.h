// Reads the records of a journal on disk with the names of their accounts, for an operator who has
// to repeat the changes that a restore or a recovery has dropped.
#pragma once

#include "maintenance/rebuild/divergence.h"

namespace casbook::daemon {

// Builds the book in a file of `shm_directory` that never gets a name, and passes the records of
// the segments from `from_lsn` on to `sink`. Records before a resize name other cells, and are left
// out. Returns the LSN from which the list is complete. Errors: those of with_scratch_book().
Result<uint64_t> read_named_records(
    const journal::Storage& from, const std::string& shm_directory, uint64_t from_lsn,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink);

}  // namespace casbook::daemon
