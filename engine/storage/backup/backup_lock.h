// Lets writers, restores and copies use one backup at the same time.
#pragma once

#include "backup/manifest.h"
#include "journal/directory_storage.h"
#include "journal/storage.h"

namespace casbook::backup {

// The file `backup.lock` admits one writer to a backup. While a restore or a verification reads the
// backup, that writer removes nothing. The locks end with their processes.
constexpr const char* kLockName = "backup.lock";

// The lock lasts while the returned file is open. Errors: bad_argument if another writer has it.
Result<std::unique_ptr<journal::File>> lock_for_writing(journal::Storage& backup);
// Returns null if the backup cannot be locked. A reader calls it before it reads the manifest.
std::unique_ptr<journal::File> lock_for_reading(const journal::Storage& backup);
// The writer calls it after it has replaced the manifest.
bool has_readers(const journal::File& lock);

// Lets a backup be copied while it follows its book.
//
// A copy takes the files at different moments, so its manifest may name files that it lacks. The
// writer therefore leaves an earlier manifest every few seconds, which never changes, and removes a
// file only some minutes after the manifest has stopped naming it. A copy that takes less time has
// all files of some earlier manifest.
class ReplacedFiles {
 public:
  // Call it after `manifest` was written. What it cannot do now, the next call does.
  void clean_up(journal::DirectoryStorage& backup, const Manifest& manifest, bool may_remove);

 private:
  int64_t copy_due_ns_ = 0;
  std::map<std::string, int64_t> unlisted_since_ns_;
};

// Returns the newest earlier manifest whose files are all there.
std::optional<Manifest> find_whole_manifest(const journal::Storage& backup);

}  // namespace casbook::backup
