// The file `backup.lock` admits one writer to a backup. While a restore or a verification reads the
// backup, that writer removes nothing. The locks end with their processes.
#pragma once

#include "journal/storage.h"

namespace casbook::backup {

constexpr const char* kLockName = "backup.lock";

// The lock lasts while the returned file is open. Errors: bad_argument if another writer has it.
Result<std::unique_ptr<journal::File>> lock_for_writing(journal::Storage& backup);
// Returns null if the backup cannot be locked. A reader calls it before it reads the manifest.
std::unique_ptr<journal::File> lock_for_reading(const journal::Storage& backup);
// The writer calls it after it has replaced the manifest.
bool has_readers(const journal::File& lock);

}  // namespace casbook::backup
