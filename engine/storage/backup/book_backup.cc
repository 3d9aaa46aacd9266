#include "backup/book_backup.h"

#include <unistd.h>

#include "api/book_impl.h"
#include "base/error.h"
#include "book/spill/spill_state.h"
#include "history/archive.h"
#include "journal/backup.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"
#include "journal/prefixed_storage.h"
#include "spill/run_copy.h"

namespace casbook::backup {

namespace {

constexpr const char* kUnfinishedPrefix = "unfinished.";

Result<std::unique_ptr<journal::DirectoryStorage>> open_backup_target(const std::string& directory,
                                                                      const std::string& target) {
  const auto owner = geteuid() == 0 ? journal::find_owner(directory) : std::nullopt;
  if (auto made = journal::make_directory_for(target, owner); !made) return made.error();
  auto to = journal::DirectoryStorage::open(target);
  if (!to) return to;
  if (auto empty = journal::expect_empty(**to); !empty) return empty.error();
  return to;
}

// Without them, a restored book would refuse payments.
Result<void> copy_id_runs(const Book& book, const std::string& directory,
                          const std::string& target) {
  const auto core = BookAccess::core_of(book);
  const uint64_t spilled = book::read_spill_state(core->store, core->tables).spilled;
  const auto copied = spill::copy_runs(directory, target, spilled);
  if (copied) return {};
  return base::reword(copied.error(),
                      "the backup in " + target +
                          " lacks old payment IDs, and is incomplete: " + copied.error().detail);
}

}  // namespace

Result<journal::CheckpointInfo> copy_book(const Book& book, Position position,
                                          const std::string& target, Archive archive) {
  const std::string directory = book.status().journal.directory;
  const auto from = journal::DirectoryStorage::observe(directory);
  if (!from) return from.error();
  const auto to = open_backup_target(directory, target);
  if (!to) return to.error();
  // The checkpoint is copied first, because the daemon may remove it soon.
  journal::PrefixedStorage unfinished(**to, kUnfinishedPrefix);
  const std::string name = journal::checkpoint_name(position);
  auto checkpoint = journal::back_up(**from, name, unfinished);
  if (!checkpoint) return checkpoint;
  auto copied = copy_id_runs(book, directory, target);
  if (copied && archive == Archive::included && past::has_archive(directory))
    if (auto archived = past::copy_history(directory, target, position); !archived)
      copied = archive_not_copied(target, archived.error());
  auto named = (*to)->rename(kUnfinishedPrefix + name, name);
  if (named) named = (*to)->sync_directory();
  if (!named) return named.error();
  if (!copied) return copied.error();
  return checkpoint;
}

Error archive_not_copied(const std::string& target, const Error& cause) {
  return base::reword(cause, "the book was copied completely to " + target +
                                 ", but its archive was not: " + cause.detail);
}

}  // namespace casbook::backup
