#include "journal/directory_storage.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#include "arena/bad_block.h"
#include "arena/file_room.h"
#include "journal/disk_queue.h"
#include "journal/ownership.h"
#include "journal/readers.h"

namespace casbook::journal {

namespace fs = std::filesystem;
using arena::OsFile;

namespace {

bool copies_on_write(const std::string& path) {
  constexpr uint32_t kZfs = 0x2fc12fc1, kBcachefs = 0xca451a4e;
  struct statfs system {};
  (void)statfs(path.c_str(), &system);
  const auto type = static_cast<uint32_t>(system.f_type);
  return type == BTRFS_SUPER_MAGIC || type == kZfs || type == kBcachefs;
}

// As `chattr +C`, which works on an empty file only. Then btrfs writes in place, and needs no room
// for it unless a snapshot shares the block.
void ask_for_writes_in_place(const OsFile& file) {
  int flags = 0;
  if (ioctl(file.fd(), FS_IOC_GETFLAGS, &flags) != 0) return;
  flags = (flags | FS_NOCOW_FL) & ~(FS_COMPR_FL | FS_NOCOMP_FL);
  (void)ioctl(file.fd(), FS_IOC_SETFLAGS, &flags);
}

// Opens, and waits for a descriptor. Sets errno.
OsFile open_patiently(const Shortage& shortage, const std::string& path, int flags) {
  int fd = -1, failure = 0;
  const mode_t mode = (flags & O_CREAT) != 0 ? choose_file_mode(fs::path(path).parent_path()) : 0;
  (void)shortage.wait_out([&] {
    fd = ::open(path.c_str(), flags | O_CLOEXEC, mode);
    failure = fd < 0 ? errno : 0;
    return failure == EMFILE || failure == ENFILE ? failure : 0;
  });
  errno = failure;
  return OsFile(fd);
}

class DirectoryFile final : public File {
 public:
  DirectoryFile(std::string name, Shortage shortage, OsFile buffered, OsFile direct, uint64_t bytes)
      : name_(std::move(name)),
        path_(shortage.directory + "/" + name_),
        shortage_(std::move(shortage)),
        buffered_(std::move(buffered)),
        direct_(std::move(direct)),
        bytes_(bytes) {}

  Result<void> read(uint64_t offset, std::span<std::byte> into) const override {
    // Three times as fast where it is much, and never what a failed sync left in the page cache.
    const bool is_direct = direct_.is_open() && offset % kBlockBytes == 0 &&
                           into.size() % kBlockBytes == 0 &&
                           reinterpret_cast<uintptr_t>(into.data()) % kBlockBytes == 0;
    const int fd = is_direct ? direct_.fd() : buffered_.fd();
    for (size_t done = 0; done < into.size();) {
      const ssize_t count =
          pread(fd, into.data() + done, into.size() - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return arena::read_error(errno, path_);
      if (count == 0) return Error{.code = Code::truncated, .detail = path_};
      done += static_cast<size_t>(count);
    }
    return {};
  }

  Result<void> write(uint64_t offset, std::span<const std::byte> bytes) override {
    const auto attempt = [&] { return arena::write_whole(descriptor(), offset, bytes); };
    const bool has_room = offset + bytes.size() <= bytes_;
    const int failure = has_room ? shortage_.wait_out(attempt) : attempt();
    if (failure != 0) return disk_error(failure, "write", path_);
    bytes_ = std::max(bytes_, offset + bytes.size());
    return {};
  }

  Result<void> allocate(uint64_t bytes) override {
    if (bytes_ == 0 && shortage_.copies_on_write) ask_for_writes_in_place(buffered_);
    const int failure = arena::allocate_range(buffered_.fd(), bytes_, bytes);
    if (failure != 0) return disk_error(failure, "allocate", path_);
    bytes_ = std::max(bytes_, bytes);
    return {};
  }

  Result<void> sync() override {
    if (fdatasync(buffered_.fd()) != 0) return disk_error(errno, "sync", path_);
    return {};
  }

  uint64_t bytes() const override { return bytes_; }
  const std::string& name() const override { return name_; }
  int descriptor() const override { return direct_.is_open() ? direct_.fd() : buffered_.fd(); }

 private:
  std::string name_, path_;
  Shortage shortage_;
  OsFile buffered_, direct_;  // direct_: for writing, where the file system can
  uint64_t bytes_;
};

Result<void> sync_path(const Shortage& shortage, const std::string& path) {
  const OsFile directory = open_patiently(shortage, path, O_RDONLY | O_DIRECTORY);
  if (!directory.is_open() || fsync(directory.fd()) != 0)
    return disk_error(errno, "sync directory", path);
  return {};
}

Error no_directory(const std::string& path, const std::string& why) {
  return {.code = Code::bad_argument, .detail = "journal directory " + path + ": " + why};
}

// Parents are not created: they may be on a disk that is not mounted, and a daemon would then begin
// an empty book in place of its own.
Result<void> make_if_missing(const std::string& path) {
  if (path.empty()) return {};
  const bool is_shared = (choose_file_mode(fs::path(path).parent_path() / ".") & S_IRGRP) != 0;
  if (mkdir(path.c_str(), is_shared ? 0750 : 0700) == 0) {
    const auto owner = find_inherited_owner(path);
    return owner ? give_directory(path, *owner) : Result<void>();
  }
  if (errno == EEXIST) return {};
  if (errno == ENOTDIR) return no_directory(path, "one of its parents is not a directory");
  if (errno != ENOENT) return disk_error(errno, "create directory", path);
  return no_directory(path, find_missing_parent(path) + " does not exist: create or mount it");
}

}  // namespace

Error disk_error(int error_number, const char* call, const std::string& path) {
  Error error = arena::os_error(error_number, call, path);
  if (error_number == ENOSPC || error_number == EDQUOT) error.code = Code::no_space;
  if (error_number == ENOENT) error.code = Code::book_missing;
  if (error_number == EEXIST) error.code = Code::book_exists;
  if (error_number == EROFS) error.code = Code::no_permission;
  return error;
}

Result<std::unique_ptr<DirectoryStorage>> DirectoryStorage::observe(const std::string& path) {
  std::error_code failure;
  const std::string absolute = fs::absolute(path, failure).string();
  if (path.empty() || failure) return no_directory(path, "expected a path");
  const bool is_directory = fs::is_directory(absolute, failure);
  if (failure == std::errc::permission_denied) return no_directory(absolute, "permission denied");
  if (!is_directory)
    return no_directory(absolute,
                        fs::exists(absolute, failure) ? "not a directory" : "no such directory");
  return std::unique_ptr<DirectoryStorage>(new DirectoryStorage(absolute));
}

Result<std::unique_ptr<DirectoryStorage>> DirectoryStorage::open(const std::string& path,
                                                                 const DirectoryOptions& options) {
  if (auto made = make_if_missing(path); !made) return made.error();
  auto storage = observe(path);
  if (!storage) return storage;
  if (auto synced = sync_path({}, fs::path((*storage)->path_).parent_path().string()); !synced)
    return synced.error();
  (*storage)->is_direct_ = options.direct;
  (*storage)->shortage_.limits = options.limits;
  (*storage)->shortage_.copies_on_write = copies_on_write(path);
  if (access((*storage)->path_.c_str(), W_OK | X_OK) != 0)
    return disk_error(errno, "write to directory", (*storage)->path_);
  return storage;
}

Result<std::vector<std::string>> DirectoryStorage::list() const {
  std::vector<std::string> names;
  std::error_code failure;
  fs::directory_iterator entries;
  (void)shortage_.wait_out([&] {
    entries = fs::directory_iterator(path_, failure);
    return failure.value();
  });
  for (; !failure && entries != fs::directory_iterator(); entries.increment(failure))
    names.push_back(entries->path().filename().string());
  if (failure) return disk_error(failure.value(), "list", path_);
  std::sort(names.begin(), names.end());
  return names;
}

// The journal's blocks are part of its format. Where direct I/O wants larger ones, the page cache
// makes them: it writes a sector again with the bytes that were synced in it unchanged.
bool DirectoryStorage::can_be_direct(const OsFile& file, const struct stat& status) const {
  auto alignment = static_cast<uint64_t>(status.st_blksize);  // if statx is forbidden
#ifdef STATX_DIOALIGN
  struct statx more {};
  if (statx(file.fd(), "", AT_EMPTY_PATH, STATX_DIOALIGN, &more) == 0)
    alignment = std::max(more.stx_dio_offset_align, more.stx_dio_mem_align);
#endif
  if (alignment <= kBlockBytes) return true;
  shortage_.limits.report(
      "direct_io_unavailable",
      "direct I/O in " + path_ + " needs blocks of " + std::to_string(alignment) +
          " bytes, but the journal's blocks have 4096. The journal is written through the page "
          "cache and synced instead. Set journal.direct = false to silence this warning");
  return false;
}

Result<std::unique_ptr<File>> DirectoryStorage::open_file(const std::string& name,
                                                          int flags) const {
  const std::string path = path_of(name);
  OsFile buffered = open_patiently(shortage_, path, flags | O_NOFOLLOW);
  if (!buffered.is_open()) return disk_error(errno, "open", path);
  if (const auto owner = flags & O_CREAT ? find_inherited_owner(path) : std::nullopt)
    if (auto given = give_file(buffered, path, *owner); !given) return given.error();
  struct stat status;
  if (fstat(buffered.fd(), &status) != 0) return disk_error(errno, "stat", path);
  if (!S_ISREG(status.st_mode))
    return Error{.code = Code::foreign_file, .detail = path + " is not a regular file"};
  OsFile direct;  // EINVAL where the file system cannot: then through the page cache
  if (is_direct_ && can_be_direct(buffered, status))
    direct = open_patiently(shortage_, path, (flags & O_ACCMODE) | O_DIRECT | O_NOFOLLOW);
  // Without direct I/O, what a failed sync left in the page cache must not be read as if it were on
  // the disk.
  if (!direct.is_open() && (flags & O_CREAT) == 0)
    (void)posix_fadvise(buffered.fd(), 0, 0, POSIX_FADV_DONTNEED);
  return std::unique_ptr<File>(
      std::make_unique<DirectoryFile>(name, shortage_, std::move(buffered), std::move(direct),
                                      static_cast<uint64_t>(status.st_size)));
}

Result<std::unique_ptr<File>> DirectoryStorage::create(const std::string& name) {
  return open_file(name, O_RDWR | O_CREAT | O_EXCL);
}

Result<std::unique_ptr<File>> DirectoryStorage::open(const std::string& name, Access access) const {
  const bool is_written = access == Access::write;
  return open_file(name, is_written ? O_RDWR : O_RDONLY);
}

Result<void> DirectoryStorage::rename(const std::string& from, const std::string& to) {
  const int failure = shortage_.wait_out(
      [&] { return ::rename(path_of(from).c_str(), path_of(to).c_str()) == 0 ? 0 : errno; });
  if (failure != 0) return disk_error(failure, "rename", path_of(from));
  return {};
}

Result<void> DirectoryStorage::remove(const std::string& name) {
  if (unlink(path_of(name).c_str()) != 0) return disk_error(errno, "remove", path_of(name));
  return {};
}

Result<FileStamp> DirectoryStorage::read_stamp(const std::string& name) const {
  const std::string path = path_of(name);
  struct stat status {};
  if (lstat(path.c_str(), &status) != 0) return disk_error(errno, "stat", path);
  return FileStamp{static_cast<int64_t>(status.st_ino), status.st_ctim.tv_sec,
                   status.st_ctim.tv_nsec};
}

bool DirectoryStorage::lacks(const std::string& name) const {
  const auto stamp = read_stamp(name);
  return !stamp && stamp.error().error_number == ENOENT;
}

Result<void> DirectoryStorage::link(const std::string& from, const std::string& to) {
  const std::string path = path_of(from);
  if (::link(path.c_str(), path_of(to).c_str()) != 0) return disk_error(errno, "link", path);
  return {};
}

Result<void> DirectoryStorage::remove_directory(const std::string& name) {
  DirectoryStorage inner = at(path_of(name));
  const auto files = inner.list();
  if (!files) return files.error();
  for (const std::string& file : *files)
    if (auto removed = inner.remove(file); !removed) return removed;
  if (rmdir(inner.path_.c_str()) != 0) return disk_error(errno, "remove", inner.path_);
  return {};
}

std::optional<uint64_t> DirectoryStorage::find_free_bytes() const {
  struct statvfs disk {};
  if (statvfs(path_.c_str(), &disk) != 0) return std::nullopt;
  return disk.f_bavail * disk.f_frsize;
}

Result<void> DirectoryStorage::sync_directory() { return sync_path(shortage_, path_); }

Result<std::unique_ptr<IoQueue>> DirectoryStorage::open_queue(uint32_t depth) {
  return std::unique_ptr<IoQueue>(std::make_unique<DiskQueue>(depth, shortage_));
}

}  // namespace casbook::journal
