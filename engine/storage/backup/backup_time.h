// The file `last-backup` of a journal says when a backup last had all durable payments of its book,
// and `last-backup-place` says where that backup is.
#pragma once

#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::backup {

// `backup` is an absolute path. It is empty for a file system that may hang, which readers must not
// touch.
Result<void> write_backup_time(const std::string& journal_directory, int64_t time_ms,
                               const std::string& backup);
// Returns nothing if the note is missing or unreadable, or if the backup has lost a file since.
std::optional<int64_t> read_backup_time(const std::string& journal_directory);

}  // namespace casbook::backup
