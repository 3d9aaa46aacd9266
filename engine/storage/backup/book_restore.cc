#include "backup/book_restore.h"

#include "backup/book_backup.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/archive.h"
#include "spill/run_copy.h"

namespace casbook::backup {

namespace {

Result<void> restore_archive(const std::string& from, const std::string& to, Position last,
                             const Warn& warn) {
  const auto copied = past::copy_history(from, to, last);
  if (copied) return {};
  if (past::has_archive(from)) return archive_not_copied(to, copied.error());
  warn("the history in " + from + " was not copied: " + copied.error().message());
  return {};
}

// Precondition: the checkpoint and the archive have been restored.
Result<void> restore_id_runs(const std::string& from, const journal::Storage& to,
                             const journal::CheckpointInfo& checkpoint, const Warn& warn) {
  const auto spilled = spill::read_spilled_position(to, checkpoint.name);
  if (!spilled) return spilled.error();
  const auto copied = spill::copy_runs(from, to.describe(), *spilled);
  if (copied || *spilled == 0) return {};
  if (copied.error().code == Code::damaged && past::has_archive(to.describe())) {
    const auto archive = past::verify_archive(to.describe(), checkpoint.position);
    if (archive && archive->gaps.empty() && archive->records >= Position{*spilled}.lsn()) {
      warn(copied.error().detail +
           ". The book refuses payments until its daemon has rebuilt those payment IDs from the "
           "archive");
      return {};
    }
  }
  return base::reword(
      copied.error(),
      "the journal in " + to.describe() +
          " lacks old payment IDs, so its book would refuse payments: " + copied.error().detail);
}

}  // namespace

Result<journal::CheckpointInfo> restore_book(const journal::Storage& from,
                                             const journal::Storage& to,
                                             journal::RestoreRequest request,
                                             const RestoreCheckpoint& restore_checkpoint,
                                             const Warn& warn) {
  CASBOOK_ASSERT(!request.before_state && restore_checkpoint && warn);
  Result<void> copied;
  request.before_state = [&](const journal::CheckpointInfo& checkpoint) {
    copied = restore_archive(from.describe(), to.describe(), checkpoint.position, warn);
    // A book without its archive can still be served, but not one without its runs.
    if (auto runs = restore_id_runs(from.describe(), to, checkpoint, warn); !runs) copied = runs;
  };
  auto restored = restore_checkpoint(request);
  if (restored && !copied) return copied.error();
  return restored;
}

}  // namespace casbook::backup
