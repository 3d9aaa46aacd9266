#include "backup/backup_lock.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "backup/file_copy.h"
#include "base/clock.h"
#include "base/error.h"

namespace casbook::backup {
namespace {

constexpr off_t kWriterByte = 0;
constexpr off_t kReadersByte = 1;

using ByteLock = struct flock;

ByteLock describe_lock(int16_t type, off_t byte) {
  return {.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1, .l_pid = 0};
}

constexpr int64_t kManifestCopyRestNs = 10'000'000'000;
constexpr int64_t kReplacedFileLifeNs = 600'000'000'000;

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

void ReplacedFiles::clean_up(journal::DirectoryStorage& backup, const Manifest& manifest,
                             bool may_remove) {
  const int64_t now_ns = base::monotonic_ns();
  const std::string name = kEarlierManifestPrefix + std::to_string(manifest.head.written_ms);
  if (now_ns >= copy_due_ns_ && backup.lacks(name) && write_manifest(backup, manifest, name))
    copy_due_ns_ = now_ns + kManifestCopyRestNs;
  if (!may_remove) return;
  std::map<std::string, int64_t> kept;
  (void)!remove_unlisted(backup, manifest.files, [&](const std::string& path) {
    const int64_t since_ns = unlisted_since_ns_.try_emplace(path, now_ns).first->second;
    return now_ns - since_ns < kReplacedFileLifeNs && kept.emplace(path, since_ns).second;
  });
  unlisted_since_ns_ = std::move(kept);
}

std::optional<Manifest> find_whole_manifest(const journal::Storage& backup) {
  const auto names = backup.list();
  if (!names) return std::nullopt;
  std::optional<Manifest> newest;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (!name->starts_with(kEarlierManifestPrefix)) continue;
    auto manifest = read_manifest(backup, *name);
    if (manifest && (!newest || manifest->head.last > newest->head.last) &&
        check_sizes(backup, manifest->files))
      newest = std::move(*manifest);
  }
  return newest;
}

}  // namespace casbook::backup
