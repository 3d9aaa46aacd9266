// Puts a restored journal in the place of a stopped book's journal, which is kept beside it.
#include "cli/journal_replacement.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>

#include "backup/book_restore.h"
#include "base/clock.h"
#include "base/error.h"
#include "history/retention.h"
#include "journal/backup.h"
#include "journal/directory_storage.h"
#include "journal/readers.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/host/mounts.h"
#include "migration/book/former_arena.h"

namespace casbook::cli {

namespace {

// The book in memory is about to be destroyed, so it must not be the only copy of anything.
Result<void> expect_stopped_book_of(const daemon::Config& config, const std::string& directory) {
  if (const auto served = arena::is_served(config.create.directory, config.book); served && *served)
    return base::error_of(
        Code::already_served,
        "stop the daemon first, for example with `casbook stop " + config.book + "`");
  const auto former = migration::FormerArena::lock(config.create.directory, config.book);
  if (!former) return former.error();
  std::string own;  // It stays empty for a book without a journal.
  if (*former) {
    own = (*former)->journal_directory();
  } else {
    const auto book = Book::observe(config.book, config.create.directory);
    if (!book) return {};
    if (const JournalStatus status = book->status().journal; status.journaled)
      own = status.directory;
  }
  std::error_code ignored;
  if (!own.empty() &&
      std::filesystem::weakly_canonical(own + "/state", ignored).parent_path() == directory)
    return {};
  return base::bad_argument("--replace: expected the book " + config.book +
                            " in memory to belong to " + directory +
                            ". If you do not need it, remove it with `casbook destroy`");
}

Result<void> expect_movable(const std::string& directory) {
  struct statx status{};
  if (statx(AT_FDCWD, directory.c_str(), 0, 0, &status) != 0 ||
      (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0)
    return {};
  return base::bad_argument("--replace: expected a journal directory that can be renamed, but " +
                            directory +
                            " is a mount point. Move its files into a directory elsewhere, and run "
                            "the command again with that directory as --journal");
}

Result<void> remove_from_memory(const daemon::Config& config) {
  auto destroyed = Book::destroy(config.book, config.create.directory);
  return destroyed || destroyed.error().code != Code::book_missing ? destroyed : Result<void>();
}

constexpr const char* kLinkedFolders[] = {"archive", "ids"};

// If a folder of the old journal is a link to another disk, the new one goes there too. It is put
// inside the old one, which is the place that the service is known to be allowed to write.
Result<void> link_like_old(const std::string& staged, const std::string& live) {
  namespace fs = std::filesystem;
  for (const char* const name : kLinkedFolders) {
    std::error_code failure;
    if (!fs::is_symlink(fs::path(live) / name, failure)) continue;
    fs::path place = fs::canonical(fs::path(live) / name, failure);
    if (failure || daemon::is_within(place, live)) continue;
    const auto owner = geteuid() == 0 ? journal::find_owner(place) : std::nullopt;
    if (place.filename().string().starts_with(backup::kRestoredPrefix)) place = place.parent_path();
    place /= backup::kRestoredPrefix + std::to_string(base::wall_clock_ms());
    auto made = journal::make_directory_for(place, owner);
    if (made) made = journal::restrict_directory(place, journal::find_readers(live));
    if (made) made = journal::make_directory_for(staged, owner);
    if (!made) return made;
    fs::create_directory_symlink(place, fs::path(staged) / name, failure);
    if (failure) return journal::disk_error(failure.value(), "link", place);
  }
  return {};
}

// Also removes the directories that the restore has created on other disks.
void discard_staged(const std::string& staged) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  std::vector<fs::path> places;
  if (const auto cold = history::read_cold_path(staged)) places.emplace_back(*cold);
  for (const char* const name : kLinkedFolders)
    places.push_back(fs::read_symlink(fs::path(staged) / name, ignored));
  for (const fs::path& place : places)
    if (place.filename().string().starts_with(backup::kRestoredPrefix))
      fs::remove_all(place, ignored);
  fs::remove_all(staged, ignored);
}

// The old journal never has the name `staged`, which the next attempt would clear.
Result<void> exchange_directories(const std::string& staged, const std::string& live,
                                  const std::string& aside) {
  const auto move = [](const std::string& from, const std::string& to) {
    return std::rename(from.c_str(), to.c_str()) == 0;
  };
  if (!move(staged, aside)) return journal::disk_error(errno, "rename", staged);
  if (renameat2(AT_FDCWD, aside.c_str(), AT_FDCWD, live.c_str(), RENAME_EXCHANGE) != 0 &&
      !(move(aside, staged) && move(live, aside) && move(staged, live)))
    return journal::disk_error(errno, "rename", live);
  return journal::DirectoryStorage::at(std::filesystem::path(live).parent_path()).sync_directory();
}

}  // namespace

Result<std::string> swap_journal(const daemon::Config& config,
                                 const std::function<Result<void>(const std::string&)>& restore) {
  std::error_code failure;
  const std::string live =
      std::filesystem::weakly_canonical(
          std::filesystem::absolute(config.journal.directory + "/state"), failure)
          .parent_path();
  if (failure) return journal::disk_error(failure.value(), "find", config.journal.directory);
  if (auto stopped = expect_stopped_book_of(config, live); !stopped) return stopped.error();
  const auto old = journal::DirectoryStorage::at(live);
  if (old.lacks(".") || (old.lacks("state") && old.has("restoring")) ||
      (journal::expect_no_journal(old) && old.lacks("archive") && old.lacks("ids"))) {
    auto done = restore(live);
    if (done) done = remove_from_memory(config);
    return done ? Result<std::string>("") : done.error();
  }
  if (auto movable = expect_movable(live); !movable) return movable.error();
  const auto lock = daemon::LockFile::hold(live);
  if (!lock) return lock.error();
  const std::string staged = live + ".casbook-restoring";
  const std::string aside = live + ".before-" + std::to_string(base::wall_clock_ms());
  discard_staged(staged);
  auto done = link_like_old(staged, live);
  if (done) done = restore(staged);
  if (done) done = remove_from_memory(config);
  if (!done) discard_staged(staged);
  if (done) done = exchange_directories(staged, live, aside);
  if (!done) return done.error();
  return aside;
}

}  // namespace casbook::cli
