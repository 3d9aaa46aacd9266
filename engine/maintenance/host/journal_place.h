// Where a journal may lie: on what outlives the host. A sync of a file in memory succeeds and says
// nothing, so such a directory would make `durable` a lie.
#pragma once

#include <string>

#include <casbook/result.h>

#include "journal/directory_storage.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// `directory` exists, or its parent does. bad_argument: it is on tmpfs, ramfs or a RAM disk, or on
// an overlay whose upper directory is. An upper directory that cannot be seen from here, as that of
// a container's root, is taken for one on a disk.
Result<void> expect_disk(const std::string& directory);

// Refuses a cold directory that is in memory or inside the journal's directory. A missing one
// passes, because a disk that is not mounted must not stop payments. Errors: bad_argument.
Result<void> check_cold_directory(const JournalConfig& config);

// Checks `ulimit -n` and `ulimit -f` of this process. io_error: with both figures and the way out.
Result<void> check_file_limits(const JournalConfig& config);

// Opens the directory for a daemon: the limits that it meets there become troubles. Errors: those
// of these checks and of DirectoryStorage::open().
Result<std::unique_ptr<journal::DirectoryStorage>> open_journal_directory(
    const JournalConfig& config);

}  // namespace casbook::daemon
