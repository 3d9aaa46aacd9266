// Replaces the functions of the C library that use files. Each calls the real function, and reports
// to the Disk on which the file is. It also notes the locks that a killed process gives up.
#include <cerrno>
#include <cstdarg>
#include <filesystem>

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "machine/support/disk.h"
#include "machine/support/real_call.h"
#include "machine/support/scheduler.h"
#include "machine/support/socket_calls.h"

namespace casbook::machine {

namespace {

// A name or an open file. Without a disk it is not simulated.
struct DiskFile {
  Disk* disk = nullptr;
  std::string path;
  Inode inode;
  bool is_direct = false;

  // Sets errno if it returns true.
  bool fails(Operation operation) const {
    const int failure = disk ? disk->before(operation, path) : 0;
    if (failure != 0) errno = failure;
    return failure != 0;
  }
};

std::map<int, DiskFile> open_disk_files;

DiskFile find_file(const char* path) {
  Disk* const disk = Scheduler::find() ? Disk::find(path) : nullptr;
  if (!disk) return {};
  if (std::string_view(path).find("/./") == std::string_view::npos) return {disk, path};
  return {disk, std::filesystem::path(path).lexically_normal()};
}

DiskFile find_file(int fd) {
  if (!Scheduler::find()) return {};
  const auto found = open_disk_files.find(fd);
  return found == open_disk_files.end() ? DiskFile{} : found->second;
}

int remove_file(const char* path, int (*call)(const char*)) {
  const DiskFile file = find_file(path);
  if (file.fails(Operation::remove) || call(path) != 0) return -1;
  if (file.disk) file.disk->remove_name(file.path);
  return 0;
}

}  // namespace

}  // namespace casbook::machine

namespace machine = casbook::machine;
using machine::DiskFile;
using machine::find_file;
using machine::Operation;

extern "C" {

int open(const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = va_arg(arguments, mode_t);
  va_end(arguments);
  DiskFile file = find_file(path);
  if (file.fails(flags & O_CREAT ? Operation::create : Operation::open)) return -1;
  // Whether a tmpfs accepts O_DIRECT depends on the kernel.
  const int fd = CASBOOK_REAL(open)(path, flags & ~O_DIRECT, mode);
  if (fd < 0 || !file.disk) return fd;
  if (!file.disk->look_up(file.path))
    file.disk->add_name(file.path, std::make_shared<casbook::test::UnsyncedFile>());
  file.inode = file.disk->look_up(file.path);
  file.is_direct = (flags & O_DIRECT) != 0;
  machine::open_disk_files[fd] = std::move(file);
  return fd;
}

int close(int fd) {
  if (machine::Scheduler::find() && machine::open_disk_files.erase(fd) == 0)
    machine::forget_socket(fd);
  if (machine::Scheduler::find()) machine::scheduler().forget_descriptor(fd);
  return CASBOOK_REAL(close)(fd);
}

ssize_t pread(int fd, void* into, size_t bytes, off_t offset) {
  const DiskFile file = find_file(fd);
  if (file.fails(Operation::read)) return -1;
  if (file.disk && (file.is_direct || !file.disk->cached_files.contains(file.inode)) &&
      file.disk->has_bad_block(file.inode, static_cast<uint64_t>(offset), bytes)) {
    errno = EIO;
    return -1;
  }
  const ssize_t count = CASBOOK_REAL(pread)(fd, into, bytes, offset);
  if (count > 0 && file.disk)
    file.disk->correct_read(file.inode, file.is_direct, static_cast<uint64_t>(offset),
                            {static_cast<std::byte*>(into), static_cast<size_t>(count)});
  return count;
}

int posix_fadvise(int fd, off_t, off_t, int advice) noexcept {
  const DiskFile file = find_file(fd);
  if (file.disk && advice == POSIX_FADV_DONTNEED) file.disk->drop_cache(file.inode);
  return 0;
}

ssize_t pwrite(int fd, const void* from, size_t bytes, off_t offset) {
  const DiskFile file = find_file(fd);
  if (file.fails(Operation::write)) return -1;
  const ssize_t count = CASBOOK_REAL(pwrite)(fd, from, bytes, offset);
  if (count > 0 && file.disk)
    file.disk->write(file.inode, static_cast<uint64_t>(offset),
                     {static_cast<const std::byte*>(from), static_cast<size_t>(count)});
  return count;
}

int fallocate(int fd, int mode, off_t offset, off_t bytes) {
  const DiskFile file = find_file(fd);
  if (file.fails(Operation::allocate) || CASBOOK_REAL(fallocate)(fd, mode, offset, bytes) != 0)
    return -1;
  if (file.disk) file.disk->allocate(file.inode, static_cast<uint64_t>(offset + bytes));
  return 0;
}

int fsync(int fd) {
  const DiskFile file = find_file(fd);
  if (!file.disk) return 0;
  const bool is_directory = file.disk->is_directory(file.inode);
  if (file.fails(is_directory ? Operation::sync_directory : Operation::sync)) {
    file.disk->fail_sync(file.inode);
    return -1;
  }
  file.disk->sync(file.inode, file.path);
  return 0;
}

int fdatasync(int fd) { return fsync(fd); }

// The journal then writes with pwrite and fdatasync.
int io_uring_queue_init(unsigned, struct io_uring*, unsigned) { return -ENOSYS; }

int mkdir(const char* path, mode_t mode) noexcept {
  const DiskFile file = find_file(path);
  const bool is_new = access(path, F_OK) != 0;
  if ((is_new && file.fails(Operation::create)) || CASBOOK_REAL(mkdir)(path, mode) != 0) return -1;
  if (file.disk) file.disk->add_directory(file.path);
  return 0;
}

int rename(const char* from, const char* to) noexcept {
  const DiskFile file = find_file(from);
  if (file.fails(Operation::rename) || CASBOOK_REAL(rename)(from, to) != 0) return -1;
  if (!file.disk) return 0;
  const std::string path = find_file(to).path;
  file.disk->rename(file.path, path);
  for (auto& [fd, opened] : machine::open_disk_files)
    if (opened.path == file.path) opened.path = path;
  return 0;
}

int link(const char* from, const char* to) noexcept {
  const DiskFile file = find_file(to);
  if (file.fails(Operation::create) || CASBOOK_REAL(link)(from, to) != 0) return -1;
  if (file.disk) file.disk->add_name(file.path, file.disk->look_up(find_file(from).path));
  return 0;
}

// The kernel's times depend on the real clock. A directory gets one that changes with its entries.
int lstat(const char* path, struct stat* status) noexcept {
  if (CASBOOK_REAL(lstat)(path, status) != 0) return -1;
  DIR* const entries =
      S_ISDIR(status->st_mode) && machine::Scheduler::find() ? opendir(path) : nullptr;
  if (!entries) return 0;
  status->st_ctim = {};
  while (const dirent* const entry = readdir(entries))
    status->st_ctim.tv_sec ^=
        static_cast<time_t>(std::hash<std::string>()(entry->d_name + std::to_string(entry->d_ino)));
  return closedir(entries);
}

// The records of leases contain a hash of the inode and time of the holders file. Such files are
// numbered in the order of their first use instead.
int fstat(int fd, struct stat* status) noexcept {
  if (CASBOOK_REAL(fstat)(fd, status) != 0) return -1;
  if (!machine::Scheduler::find() || status->st_size != 0) return 0;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd));
  if (!path.filename().string().starts_with(".casbook-holders.")) return 0;
  static std::map<std::tuple<ino_t, time_t, long>, ino_t> numbers;
  const std::tuple identity(status->st_ino, status->st_mtim.tv_sec, status->st_mtim.tv_nsec);
  status->st_ino = numbers.emplace(identity, numbers.size() + 1).first->second;
  status->st_mtim = {};
  return 0;
}

int unlink(const char* path) noexcept { return machine::remove_file(path, CASBOOK_REAL(unlink)); }

int rmdir(const char* path) noexcept { return machine::remove_file(path, CASBOOK_REAL(rmdir)); }

void* mmap(void* at, size_t bytes, int access, int flags, int fd, off_t offset) noexcept {
  void* const page = CASBOOK_REAL(mmap)(at, bytes, access, flags, fd, offset);
  const bool is_lock =
      access == PROT_NONE && fd >= 0 && bytes <= static_cast<size_t>(getpagesize());
  if (page != MAP_FAILED && is_lock && machine::Scheduler::find())
    machine::scheduler().own_page(page);
  return page;
}

int munmap(void* page, size_t bytes) noexcept {
  if (machine::Scheduler::find()) machine::scheduler().forget_page(page);
  return CASBOOK_REAL(munmap)(page, bytes);
}

int fcntl(int fd, int command, ...) {
  va_list arguments;
  va_start(arguments, command);
  void* const argument = va_arg(arguments, void*);
  va_end(arguments);
  if (command == F_OFD_SETLK) machine::scheduler().own_descriptor(fd);
  return CASBOOK_REAL(fcntl)(fd, command, argument);
}

}  // extern "C"
