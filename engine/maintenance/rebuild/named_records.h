// Reads the records of a journal or a backup with the names of their accounts, for an operator.
#pragma once

#include "history/selection.h"
#include "maintenance/rebuild/divergence.h"

namespace casbook::daemon {

// Builds the book in a file of `shm_directory` that never gets a name, and passes the records from
// `from_lsn` on to `sink`. Returns the ranges among them that are missing, apart from those that
// were dropped if `from_lsn` is 0. Errors: those of with_scratch_book() and of reading.
Result<std::vector<history::Range>> read_named_records(
    const journal::Storage& from, const std::string& shm_directory, uint64_t from_lsn,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink);

}  // namespace casbook::daemon
