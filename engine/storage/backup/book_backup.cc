#include "backup/book_backup.h"

#include <unistd.h>

#include "api/book_impl.h"
#include "base/error.h"
#include "book/spill/spill_state.h"
#include "history/archive.h"
#include "journal/backup.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"
#include "spill/run_copy.h"

namespace casbook::backup {

namespace {

Result<journal::CheckpointInfo> copy_checkpoint(const std::string& directory, Position position,
                                                const std::string& target) {
  auto from = journal::DirectoryStorage::observe(directory);
  if (!from) return from.error();
  const auto owner = geteuid() == 0 ? journal::find_owner((*from)->describe()) : std::nullopt;
  if (auto made = journal::make_directory_for(target, owner); !made) return made.error();
  auto to = journal::DirectoryStorage::open(target);
  if (!to) return to.error();
  return journal::back_up(**from, journal::checkpoint_name(position), **to);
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
  auto checkpoint = copy_checkpoint(directory, position, target);
  if (!checkpoint) return checkpoint;
  if (auto copied = copy_id_runs(book, directory, target); !copied) return copied.error();
  if (archive == Archive::omitted || !past::has_archive(directory)) return checkpoint;
  if (auto copied = past::copy_history(directory, target, position); !copied)
    return archive_not_copied(target, copied.error());
  return checkpoint;
}

Error archive_not_copied(const std::string& target, const Error& cause) {
  return base::reword(cause, "the book was copied completely to " + target +
                                        ", but its archive was not: " + cause.detail);
}

}  // namespace casbook::backup
