// Deals with what a reboot has left in an arena directory on a disk (arena/boot_stamp.h).
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Removes the ID filter, which may lack pages, and returns whether a stale arena is there. Call it
// when the arena could not be attached, and before it is rebuilt. It does nothing in a directory in
// memory. Errors: foreign_journal if the arena belongs to another journal; no_permission, io_error.
Result<bool> distrust_files_on_disk(const Config& config, uint64_t journal_id);

}  // namespace casbook::daemon
