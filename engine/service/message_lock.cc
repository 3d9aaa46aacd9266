#include "service/message_lock.h"

#include <fcntl.h>

namespace casbook::service {

namespace {

constexpr off_t kFirstLockByte = off_t{1} << 62;  // far beyond the bytes that the arena locks
constexpr uint64_t kLocks = 4096;

}  // namespace

Result<bool> is_any_message_locked(const std::string& book_path) {
  const arena::OsFile file(open(book_path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) return arena::os_error(errno, "open", book_path);
  struct flock range = {
      .l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = kFirstLockByte, .l_len = kLocks};
  if (fcntl(file.fd(), F_OFD_GETLK, &range) != 0) return arena::os_error(errno, "lock", book_path);
  return range.l_type != F_UNLCK;
}

}  // namespace casbook::service
