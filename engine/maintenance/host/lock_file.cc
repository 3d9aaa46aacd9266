#include "maintenance/host/lock_file.h"

#include <cerrno>
#include <cstdlib>

#include <fcntl.h>

#include "arena/life_lock.h"
#include "journal/directory_identity.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"

namespace casbook::daemon {

using arena::OsFile;

namespace {

Error served(const std::string& what) { return {.code = Code::already_served, .detail = what}; }

}  // namespace

Result<LockFile> LockFile::hold(const std::string& directory) {
  const std::string path = directory + "/lock";
  OsFile file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640));
  if (!file.is_open()) return journal::disk_error(errno, "open", path);
  if (!arena::try_lock_byte(file, 0)) {
    if (errno != EAGAIN && errno != EACCES) return journal::disk_error(errno, "lock", path);
    char pid[32] = {};
    (void)!pread(file.fd(), pid, sizeof pid - 1, 0);
    return served(path + " is held by process " + pid);
  }
  if (const auto owner = journal::find_inherited_owner(path))
    if (auto given = journal::give_file(file, path, *owner); !given) return given.error();
  // A reader that comes while it is written finds no process, and takes the journal for a copy.
  journal::LockContent content{.directory = journal::identify_directory(directory)};
  std::to_string(getpid()).copy(content.pid, sizeof content.pid - 1);
  if (ftruncate(file.fd(), 0) != 0 ||
      pwrite(file.fd(), &content, sizeof content, 0) != static_cast<ssize_t>(sizeof content))
    return journal::disk_error(errno, "write", path);
  return LockFile(std::move(file));
}

std::optional<pid_t> LockFile::find_holder(const std::string& directory) {
  const OsFile file(open((directory + "/lock").c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() || !arena::is_byte_locked(file, 0)) return std::nullopt;
  char pid[32] = {};
  (void)!pread(file.fd(), pid, sizeof pid - 1, 0);
  return static_cast<pid_t>(std::strtol(pid, nullptr, 10));
}

Result<LockFile> LockFile::hold(const arena::Mapping& mapping) {
  OsFile file(open(mapping.path().c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  if (!file.is_open()) return arena::os_error(errno, "open", mapping.path());
  if (!arena::try_lock_byte(file, arena::kDaemonLockOffset))
    return served(mapping.path() +
                  " is already served by a daemon with another journal directory, or is being "
                  "resized");
  return LockFile(std::move(file));
}

}  // namespace casbook::daemon
