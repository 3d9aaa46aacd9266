// Checks that a journal is on persistent storage. Syncing a file in memory succeeds without making
// it durable, so such a directory would break the promise of the level `durable`.
#pragma once

#include <string>

#include <casbook/result.h>

#include "journal/directory_storage.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Fails with bad_argument on tmpfs, ramfs or a RAM disk, or on an overlay whose upper directory is
// on one. An invisible upper directory, as in a container, is assumed to be on a disk.
// Precondition: the directory or its parent exists.
Result<void> expect_disk(const std::string& directory);

// Refuses a cold directory that is in memory or inside the journal's directory. A missing one
// passes, because a disk that is not mounted must not stop payments. Errors: bad_argument.
Result<void> check_cold_directory(const JournalConfig& config);

// Fails with io_error if `ulimit -n` is too low for a daemon.
Result<void> check_descriptor_limit();

// Runs these checks and opens the directory. Resource limits that it meets later become troubles.
Result<std::unique_ptr<journal::DirectoryStorage>> open_journal_directory(
    const JournalConfig& config);

}  // namespace casbook::daemon
