#include "service/message_lock.h"

#include <set>

#include <fcntl.h>

#include "support/notices.h"

namespace casbook::service {

namespace {

constexpr off_t kFirstLockByte = off_t{1} << 62;  // far beyond the bytes that the arena locks
constexpr uint64_t kLocks = 4096;

}  // namespace

Result<arena::OsFile> lock_messages(const std::unordered_set<uint64_t>& message_tags,
                                    const std::string& book_path) {
  arena::OsFile file(open(book_path.c_str(), O_RDWR | O_CLOEXEC));
  if (!file.is_open()) return arena::os_error(errno, "open", book_path);
  std::set<off_t> bytes;  // locked in ascending order, which rules out a deadlock
  for (const uint64_t tag : message_tags)
    bytes.insert(kFirstLockByte + static_cast<off_t>(tag % kLocks));
  for (const off_t byte : bytes) {
    struct flock range = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
    if (fcntl(file.fd(), F_OFD_SETLK, &range) == 0) continue;
    notify_user(kWaitingForMessage);
    if (fcntl(file.fd(), F_OFD_SETLKW, &range) != 0)
      return arena::os_error(errno, "lock", book_path);
  }
  return file;
}

Result<bool> is_any_message_locked(const std::string& book_path) {
  const arena::OsFile file(open(book_path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) return arena::os_error(errno, "open", book_path);
  struct flock range = {
      .l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = kFirstLockByte, .l_len = kLocks};
  if (fcntl(file.fd(), F_OFD_GETLK, &range) != 0) return arena::os_error(errno, "lock", book_path);
  return range.l_type != F_UNLCK;
}

}  // namespace casbook::service
