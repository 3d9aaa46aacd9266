#include "backup/backup_lock.h"

#include <cerrno>

#include <fcntl.h>

#include "base/error.h"
#include "journal/directory_storage.h"

namespace casbook::backup {

namespace {

constexpr off_t kWriterByte = 0;
constexpr off_t kReadersByte = 1;

using ByteLock = struct flock;

ByteLock describe_lock(int16_t type, off_t byte) {
  return {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1, .l_pid = 0};
}

}  // namespace

Result<std::unique_ptr<journal::File>> lock_for_writing(journal::Storage& backup) {
  auto file = backup.create(kLockName);
  if (!file && file.error().code == Code::book_exists)
    file = backup.open(kLockName, journal::Storage::Access::write);
  if (!file) return file;
  ByteLock lock = describe_lock(F_WRLCK, kWriterByte);
  if (fcntl((*file)->descriptor(), F_OFD_SETLK, &lock) == 0) return file;
  if (errno != EAGAIN && errno != EACCES)
    return journal::disk_error(errno, "lock", backup.describe());
  return base::bad_argument("TARGET: another backup is being written to " + backup.describe());
}

std::unique_ptr<journal::File> lock_for_reading(const journal::Storage& backup) {
  auto file = backup.open(kLockName, journal::Storage::Access::read);
  ByteLock lock = describe_lock(F_RDLCK, kReadersByte);
  if (!file || fcntl((*file)->descriptor(), F_OFD_SETLK, &lock) != 0) return nullptr;
  return std::move(*file);
}

bool has_readers(const journal::File& lock) {
  ByteLock other = describe_lock(F_WRLCK, kReadersByte);
  return fcntl(lock.descriptor(), F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK;
}

}  // namespace casbook::backup
