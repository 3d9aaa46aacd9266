// The file `last-backup` of a journal says when a backup last had all of its durable payments.
#pragma once

#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::backup {

Result<void> write_backup_time(const std::string& journal_directory, int64_t time_ms);
// Returns nothing if the file is missing or unreadable.
std::optional<int64_t> read_backup_time(const std::string& journal_directory);

}  // namespace casbook::backup
