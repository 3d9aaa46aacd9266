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

}  // namespace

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
