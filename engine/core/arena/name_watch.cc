#include "arena/name_watch.h"

#include <cerrno>

#include <fcntl.h>

#include "base/clock.h"

namespace casbook::arena {

namespace {

constexpr int kDirectoryFlags = O_PATH | O_DIRECTORY | O_CLOEXEC;

}  // namespace

void NameWatch::begin(const std::string& path, const FileIdentity& file) {
  const size_t slash = path.rfind('/');
  directory_path_ = path.substr(0, slash + 1);
  name_ = path.substr(slash + 1);
  file_ = file;
  struct stat status;
  directory_ = open_descriptor(directory_path_.c_str(), kDirectoryFlags);
  // If the directory could not be opened, each check tries again.
  if (directory_ >= 0 ? fstat(directory_, &status) == 0
                      : stat(directory_path_.c_str(), &status) == 0)
    directory_identity_ = identity_of(status);
}

NameWatch::~NameWatch() {
  if (is_own_directory(directory_)) ::close(directory_);
}

bool NameWatch::is_own_directory(int fd) const {
  struct stat status;
  return fd >= 0 && fstat(fd, &status) == 0 && identity_of(status) == directory_identity_;
}

NameWatch::Found NameWatch::find(int directory) const {
  struct stat status;
  if (fstatat(directory, name_.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0)
    return identity_of(status) == file_ ? Found::it : Found::another;
  return errno == ENOENT ? Found::another : Found::unknown;
}

bool NameWatch::is_there() const {
  if (directory_ >= 0 && find(directory_) == Found::it) return true;
  if (is_own_directory(directory_)) return find(directory_) != Found::another;
  const OsFile reopened(open_descriptor(directory_path_.c_str(), kDirectoryFlags));
  return !is_own_directory(reopened.fd()) || find(reopened.fd()) != Found::another;
}

// A negative result is not cached, because the file may get its name back.
bool NameWatch::look(uint64_t clock_ms) const {
  const int error_number = errno;  // preserved because this may run in a signal handler
  const bool is_found = is_there();
  errno = error_number;
  // Relaxed: another thread either uses this result or repeats the check.
  looked_ms_.store_relaxed(is_found ? clock_ms : kNever);
  if (is_found)
    lost_ns_.store_relaxed(0);
  else if (lost_ns_.load_relaxed() == 0)
    lost_ns_.store_relaxed(static_cast<uint64_t>(base::monotonic_ns()));
  return is_found;
}

}  // namespace casbook::arena
