#include "files/reports/new_file.h"

#include <cstdio>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "journal/synced_file.h"

namespace casbook::files {

namespace {

constexpr size_t kReportBufferBytes = 4096;

// Sets errno if it fails, to EEXIST if the name is in use.
bool try_rename_to_unused(const std::string& from, const std::string& to) {
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) return true;
  if (errno != EINVAL && errno != ENOSYS) return false;
  // The file system cannot do both in one step.
  if (access(to.c_str(), F_OK) != 0) return std::rename(from.c_str(), to.c_str()) == 0;
  errno = EEXIST;
  return false;
}

// Another user could keep a descriptor, so the file must never have the wrong group and its access.
Result<arena::OsFile> create_like(const std::string& path, const std::string& source) {
  struct stat model{};
  if (source == "-" || stat(source.c_str(), &model) != 0 || !S_ISREG(model.st_mode))
    return journal::create_new_file(path);
  auto file = journal::create_new_file(path, (model.st_mode & 0066) | 0600);
  struct stat made{};
  if (!file || (model.st_mode & S_IROTH) != 0 || fstat(file->fd(), &made) != 0 ||
      made.st_gid == model.st_gid || (made.st_mode & S_IRWXG) == 0)
    return file;
  (void)unlink(path.c_str());
  file = journal::create_new_file(path);
  if (file && fchown(file->fd(), made.st_uid, model.st_gid) == 0)
    (void)fchmod(file->fd(), made.st_mode & ACCESSPERMS);
  return file;
}

}  // namespace

NewFile::~NewFile() {
  if (!temporary_.empty())
    std::remove(temporary_.c_str());
  else if (is_open())
    flush();
}

Error NewFile::cannot_write(int error_number) const {
  return base::error_of(Code::io_error,
                        option_ + (": cannot write " + path_) + ": " + std::strerror(error_number));
}

Result<void> NewFile::open(std::string_view head, const std::optional<std::string>& source) {
  std::error_code unknown;
  const auto target = std::filesystem::status(path_, unknown);
  const bool is_replaced = (!exists(target) || is_regular_file(target)) &&
                           !path_.starts_with("/dev/std") && !path_.starts_with("/dev/fd/");
  if (is_replaced) {
    temporary_ = path_ + ".part" + std::to_string(getpid());
    (void)unlink(temporary_.c_str());  // A killed process with the same ID may have left it.
    auto created =
        source ? create_like(temporary_, *source) : journal::create_new_file(temporary_, 0666);
    if (!created) return cannot_write(created.error().error_number);
    file_ = std::move(*created);
  } else {
    const int fd = ::open(path_.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC);
    if (fd < 0) return cannot_write(errno);
    file_ = arena::OsFile(fd);
  }
  write(head);
  flush();
  if (!written_) return cannot_write(written_.error().error_number);
  return {};
}

void NewFile::write(std::string_view text) {
  buffer_ += text;
  if (buffer_.size() >= kReportBufferBytes) flush();
}

void NewFile::flush() {
  if (written_) written_ = journal::write_all(file_, buffer_, path_);
  buffer_.clear();
}

Result<bool> NewFile::publish(bool may_replace) {
  if (is_open()) {
    flush();
    if (written_ && !temporary_.empty()) written_ = journal::sync_file(file_, path_);
    file_.close();
  }
  if (!written_) return cannot_write(written_.error().error_number);
  if (temporary_.empty()) return true;
  if (may_replace ? std::rename(temporary_.c_str(), path_.c_str()) != 0
                  : !try_rename_to_unused(temporary_, path_))
    return errno == EEXIST && !may_replace ? Result(false) : cannot_write(errno);
  temporary_.clear();
  // Not every file system can sync a directory, and not every user may open it.
  (void)!journal::sync_parent_directory(path_);
  return true;
}

}  // namespace casbook::files
