#include "maintenance/rebuild/one_history.h"

#include <algorithm>

#include "base/error.h"
#include "journal/record_replay.h"
#include "maintenance/rebuild/history_replay.h"

namespace casbook::daemon {

namespace {

Error describe_joined(const backup::RestoreSource& backup, Position sound) {
  return base::error_of(
      Code::damaged,
      backup.directory() +
          " joins two histories, as happened when release 0.4 backed up a disk that had been "
          "rolled back. A book restored from it would pay twice. Back the book up into a new "
          "directory. If the book is lost, `casbook restore --until " +
          std::to_string(sound.value) + "` restores the part that is sound");
}

// Returns false if the checkpoint differs from the replayed one.
Result<bool> replay_and_compare(const backup::RestoreSource& backup, const backup::Start& start,
                                uint64_t lsn, const backup::Start* next,
                                const std::string& shm_directory) {
  bool is_equal = true;
  const auto compare = [&](const journal::Storage& storage,
                           const backup::Start& replayed) -> Result<void> {
    if (!next || backup::digest_unnamed_layout(next->header.shape.header) !=
                     backup::digest_unnamed_layout(replayed.header.shape.header))
      return {};
    const auto expected = journal::sum_checkpoint(storage, replayed.name);
    const auto saved = expected ? journal::sum_checkpoint(*next->storage, next->name) : expected;
    if (!saved) return saved.error();
    is_equal = *saved == *expected;
    return {};
  };
  const auto done = with_replayed_checkpoint(backup, start, {.lsn = lsn}, shm_directory, compare);
  if (!done && !journal::is_divergence(done.error())) return done.error();
  return done && is_equal;
}

}  // namespace

Result<bool> expect_one_history(const backup::RestoreSource& backup, uint64_t last_lsn,
                                const std::string& shm_directory) {
  if (!backup.manifest || backup.manifest->tail.is_one_history != 0) return true;
  const backup::FileList& files = backup.manifest->files;
  std::vector<backup::Start> starts(backup.starts.rbegin(), backup.starts.rend());
  std::erase_if(starts, [&](const backup::Start& start) {
    return start.part != &backup || start.name.empty();
  });
  last_lsn = std::min(last_lsn, backup.own_last.lsn());
  std::string doubt;
  for (size_t i = 0; i < starts.size() && starts[i].position().lsn() < last_lsn; ++i) {
    const backup::Start* next = i + 1 < starts.size() ? &starts[i + 1] : nullptr;
    if (next && next->position().lsn() > last_lsn) next = nullptr;
    const history::Range between{starts[i].position().lsn() + 1,
                                 next ? next->position().lsn() : last_lsn};
    if (backup::find_missing_records(files, between).empty()) {
      const auto fits = replay_and_compare(backup, starts[i], between.last, next, shm_directory);
      if (fits && !*fits) return describe_joined(backup, starts[i].position());
      if (!fits) doubt = fits.error().message();
    } else if (next && !backup::runs_of(files, starts[i].position()).empty()) {
      doubt = "it lacks " + backup::describe_records(between);
    }
  }
  if (doubt.empty()) return true;
  backup.warn("release 0.4 has added to " + backup.directory() +
              ", and it is not known whether the book's disk was rolled back meanwhile: " + doubt +
              ". Begin a new backup directory");
  return false;
}

}  // namespace casbook::daemon
