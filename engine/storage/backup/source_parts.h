// Extends the source of a restore by what is left of a journal of the same history.
#pragma once

#include "backup/restore_source.h"

namespace casbook::backup {

// Adds the checkpoints and records in `path` to the source. Any of its files may be missing.
// Errors: bad_argument if it has another book, or if the two histories have parted; any disk error.
Result<void> add_journal(RestoreSource& source, const std::string& path);

// Returns the records up to `last_lsn` that no part of the source lists.
Result<std::vector<past::Range>> list_source_gaps(const RestoreSource& source, uint64_t last_lsn);

}  // namespace casbook::backup
