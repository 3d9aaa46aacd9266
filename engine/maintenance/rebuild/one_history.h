// Finds out whether a backup whose manifest lacks `is_one_history` joins two histories.
//
// Such a backup was continued whenever the positions fitted, even after the book's disk had
// been rolled back. The backup then has records and payment IDs of the abandoned history in place
// of the book's, and a book restored from it would pay again. A replay from each checkpoint to the
// next one shows that, because it meets a record that does not fit, or ends with other values.
#pragma once

#include "backup/restore_source.h"

namespace casbook::daemon {

// Checks the backup up to `last_lsn`, and returns whether it is proven to be one history. It warns
// if it cannot tell. It reads nothing of a backup that has that mark. Errors: damaged.
Result<bool> expect_one_history(const backup::RestoreSource& backup, uint64_t last_lsn,
                                const std::string& shm_directory);

}  // namespace casbook::daemon
