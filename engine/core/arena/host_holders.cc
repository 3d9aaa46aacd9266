#include "arena/host_holders.h"

#include <array>
#include <cerrno>

#include <fcntl.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/random_word.h"

namespace casbook::arena {

namespace {

constexpr uint32_t kHolderRandomBits = 26;
constexpr uint64_t kHolderByteMask = (uint64_t{1} << 48) - 1;

Result<OsFile> open_holders_file(const std::string& book_path, struct stat& status) {
  const std::string path = holders_file_path(book_path);
  OsFile file(
      open_descriptor(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY));
  if (!file.is_open() && errno != ENOENT) return os_error(errno, "cannot open", path);
  if (!file.is_open() || fstat(file.fd(), &status) != 0 || !S_ISREG(status.st_mode) ||
      !may_write_book(status.st_uid, status.st_gid, book_path))
    return base::error_of(Code::book_missing, "the daemon has not provided " + path);
  return file;
}

// The file is never written, so its time tells it from a later one with the same inode. After a
// `touch` its holders are judged by their TTL alone.
uint64_t incarnation_of_holders(const Mapping& mapping, const struct stat& status) {
  const std::array<uint64_t, 4> words{mapping.replication().node.load_relaxed(), status.st_ino,
                                      static_cast<uint64_t>(status.st_mtim.tv_sec),
                                      static_cast<uint64_t>(status.st_mtim.tv_nsec)};
  return base::hash_bytes(words.data(), sizeof words);
}

}  // namespace

int64_t pid_of_host_holder(uint64_t word) {
  return static_cast<int64_t>((word & kHolderByteMask) >> kHolderRandomBits);
}

Result<void> provide_holders_file(const std::string& book_path) {
  const std::string path = holders_file_path(book_path);
  // Without the book, nobody can tell whether the file's user is trusted.
  if (access(book_path.c_str(), F_OK) != 0) return {};
  struct stat status{};
  if (const auto there = open_holders_file(book_path, status); !there) {
    if (there.error().code != Code::book_missing) return there.error();
    unlink(path.c_str());
    const OsFile file(open_descriptor(path.c_str(), O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.is_open()) return os_error(errno, "cannot create", path);
  }
  share_like_book(path, book_path);
  return {};
}

Result<void> HostHolder::open(const Mapping& mapping) {
  const ForkPause no_fork;
  struct stat status{};
  auto file = open_holders_file(mapping.path(), status);
  if (!file) return file.error();
  const uint64_t random = base::random_word() >> (64 - kHolderRandomBits);
  const uint64_t byte =
      (static_cast<uint64_t>(getpid()) << kHolderRandomBits | random) & kHolderByteMask;
  if (!try_share_byte(*file, byte))
    return os_error(errno, "cannot lock", holders_file_path(mapping.path()));
  auto kept = lock_.keep(std::move(*file), status, holders_file_path(mapping.path()));
  lock_.seal();
  if (kept) name_ = {kHostHolderMark << 48 | byte, incarnation_of_holders(mapping, status)};
  return kept;
}

HolderProbe::HolderProbe(const Mapping& mapping) {
  struct stat status{};
  auto file = open_holders_file(mapping.path(), status);
  if (!file) return;
  file_ = std::move(*file);
  incarnation_ = incarnation_of_holders(mapping, status);
}

bool HolderProbe::is_of_this_host(const HolderName& name) const {
  return file_.is_open() && is_host_holder(name.word) && name.incarnation == incarnation_;
}

bool HolderProbe::is_dead(const HolderName& name) const {
  return is_of_this_host(name) && is_byte_free(file_, name.word & kHolderByteMask);
}

}  // namespace casbook::arena
