#include "maintenance/host/journal_marker.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>

#include <fcntl.h>
#include <sys/stat.h>

#include "arena/beside_book.h"
#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/lost_segments.h"
#include "journal/synced_file.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

std::string format_marker(const std::string& book) {
  return "casbook has served the book " + book + ", and does not start it without its journal.\n";
}

std::string marker_link_path(const std::string& directory, const std::string& book) {
  return directory + "/.casbook-marker." + book;
}

// Returns the beginning of the file. A missing file is empty.
Result<std::string> read_marker(const std::string& path) {
  const arena::OsFile file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (!file.is_open() && errno == ENOENT) return std::string();
  std::array<char, 256> text{};
  const ssize_t bytes = file.is_open() ? read(file.fd(), text.data(), text.size()) : -1;
  if (bytes < 0) return arena::os_error(errno, "cannot read journal.marker_file", path);
  return std::string(text.data(), static_cast<size_t>(bytes));
}

// It writes in place, because the service may not change the directory.
Result<void> replace_marker(const std::string& path, const std::string& text) {
  constexpr const char* kFailure = "cannot write journal.marker_file";
  const arena::OsFile file(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
  if (!file.is_open()) return arena::os_error(errno, kFailure, path);
  if (const auto written = journal::write_and_sync(file, text, path); !written)
    return arena::os_error(written.error().error_number, kFailure, path);
  (void)!journal::sync_parent_directory(path);
  return {};
}

// Other checks explain a journal that is there in part.
bool has_journal_files(const std::string& directory) {
  const auto storage = journal::DirectoryStorage::at(directory);
  const auto names = storage.list();
  if (!names) return !storage.lacks(".");
  return std::ranges::any_of(*names, [](const std::string& name) {
    return journal::segment_number(name) || journal::checkpoint_position(name) ||
           name == "restoring" || name == "install";
  });
}

bool uses_marker(const Config& config) {
  return !config.journal.marker_file.empty() && !config.cluster.is_set();
}

}  // namespace

Result<void> expect_marked_journal(const Config& config) {
  if (!uses_marker(config)) return {};
  const auto whole =
      journal::expect_segments(journal::DirectoryStorage::at(config.journal.directory));
  if (!whole)
    return base::reword(whole.error(),
                        whole.error().detail + ". See 'Recover a single host' in runbook.md");
  if (has_journal_files(config.journal.directory)) return {};
  const auto marker = read_marker(config.journal.marker_file);
  if (!marker) return marker.error();
  if (*marker != format_marker(config.book)) return {};
  return base::error_of(
      Code::book_missing,
      "the book " + config.book + " has been served before, but " + config.journal.directory +
          " has no journal. Mount its disk, or bring the book back with `casbook restore BACKUP "
          "--replace " +
          config.book +
          "`. To begin a new, empty book that would pay old IDs again, run `truncate --size 0 " +
          config.journal.marker_file + "`");
}

void write_journal_marker(const Config& config) {
  const std::string link = marker_link_path(config.create.directory, config.book);
  unlink(link.c_str());
  if (!uses_marker(config)) return;
  const std::string& path = config.journal.marker_file;
  const std::string text = format_marker(config.book);
  const auto present = read_marker(path);
  Result<void> written = present ? Result<void>() : present.error();
  if (present && *present != text)
    written = text.starts_with(*present) ? replace_marker(path, text)
                                         : base::bad_argument(path + " has another content");
  if (written) {
    (void)!symlink(path.c_str(), link.c_str());
    return;
  }
  log_event(Severity::warn, "marker_not_written",
            {{"error", written.error().message()},
             {"hint", "if the journal is lost, the daemon will begin an empty book"}});
}

std::optional<std::string> find_journal_marker(const std::string& directory,
                                               const std::string& book) {
  const auto book_path = arena::book_path(directory, book);
  const std::string link = marker_link_path(directory, book);
  struct stat status {};
  if (!book_path || lstat(link.c_str(), &status) != 0 ||
      !arena::may_write_book(status.st_uid, status.st_gid, *book_path))
    return std::nullopt;
  std::array<char, PATH_MAX> path{};
  const ssize_t bytes = readlink(link.c_str(), path.data(), path.size());
  if (bytes <= 0) return std::nullopt;
  return std::string(path.data(), static_cast<size_t>(bytes));
}

Result<void> clear_journal_marker(const std::string& directory, const std::string& book,
                                  const std::string& marker) {
  unlink(marker_link_path(directory, book).c_str());
  const auto present = read_marker(marker);
  if (!present) return present.error();
  return *present == format_marker(book) ? replace_marker(marker, "") : Result<void>();
}

}  // namespace casbook::daemon
