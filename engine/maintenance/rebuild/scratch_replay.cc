#include "maintenance/rebuild/scratch_replay.h"

#include "base/random_word.h"
#include "journal/installation.h"
#include "journal/prefixed_storage.h"

namespace casbook::daemon {

Result<void> with_replayed_checkpoint(const backup::RestoreSource& from, const backup::Start& start,
                                      ReplayLimit limit, const std::string& shm_directory,
                                      const UseCheckpoint& use) {
  const std::string name = ".casbook-scratch-" + std::to_string(base::random_word());
  const auto scratch = journal::DirectoryStorage::open(shm_directory + "/" + name);
  if (!scratch) return scratch.error();
  const auto book = replay_history(from, start, limit, **scratch, {shm_directory, IdRuns::omitted});
  auto used =
      book ? use(journal::PrefixedStorage(**scratch, journal::kReceivedPrefix), book->checkpoint)
           : book.error();
  (void)!journal::DirectoryStorage::at(shm_directory).remove_directory(name);
  return used;
}

}  // namespace casbook::daemon
