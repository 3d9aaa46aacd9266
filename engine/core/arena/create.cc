// create(): from a request to a file under its name.
//
// Crash windows; a book under its name is always whole.
//   C1 temporary file made, not yet locked -> a cleaner may take the lock first and remove it; the
//      creator finds its lock refused or its file without a name, and begins again
//   C2 locked, half written                -> the lock goes with the creator; the next create of
//      the same book removes the file
//   C3 renamed                             -> nothing is left to do
//   C4 replace(): the old file is retired, the new one has no name yet -> as C2; the old file keeps
//      the name until it is replaced again
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/statfs.h>

#include "arena/available_memory.h"
#include "arena/boot_stamp.h"
#include "arena/file_room.h"
#include "arena/header.h"
#include "arena/huge_pages.h"
#include "arena/life_lock.h"
#include "arena/mapping_access.h"
#include "arena/sparse_file.h"
#include "base/random_word.h"

namespace casbook::arena {
namespace {

namespace fs = std::filesystem;

constexpr uint32_t kTemporaryAttemptsMax = 16;
constexpr size_t kSuffixDigits = 16;

// Removed by the destructor unless it was given its final name. The lock on it tells cleaners that
// its creator lives; it ends with the descriptor.
class TemporaryFile {
 public:
  TemporaryFile(OsFile file, std::string path) : file_(std::move(file)), path_(std::move(path)) {}
  TemporaryFile(TemporaryFile&& other) noexcept
      : file_(std::move(other.file_)), path_(std::exchange(other.path_, {})) {}
  TemporaryFile& operator=(TemporaryFile&&) = delete;
  ~TemporaryFile() {
    if (!path_.empty()) unlink(path_.c_str());
  }

  const OsFile& file() const { return file_; }
  const std::string& path() const { return path_; }
  // One step: fails when the name is taken, or takes it.
  enum class Taken { fail, replace };
  Result<void> rename_to(const std::string& path, Taken taken) {
    const char *const from = path_.c_str(), *const to = path.c_str();
    if ((taken == Taken::fail ? renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE)
                              : rename(from, to)) == 0) {
      path_.clear();
      return {};
    }
    // A link is one step too; the temporary name goes as if it had failed (C2).
    const bool is_unknown = errno == EINVAL || errno == ENOSYS || errno == EPERM;
    if (taken == Taken::fail && is_unknown && link(from, to) == 0) return {};
    if (errno == EEXIST) return Error{.code = Code::book_exists, .detail = path};
    return os_error(errno, "cannot rename a temporary file to", path);
  }

 private:
  OsFile file_;
  std::string path_;
};

// ".casbook.NAME." and 16 hexadecimal digits: names of books that begin alike do not mix.
std::string temporary_prefix(const std::string& name) { return ".casbook." + name + "."; }

bool is_temporary_of(const std::string& file_name, const std::string& prefix) {
  return file_name.size() == prefix.size() + kSuffixDigits && file_name.starts_with(prefix) &&
         file_name.find_first_not_of("0123456789abcdef", prefix.size()) == std::string::npos;
}

std::string random_suffix() {
  uint64_t word = base::random_word();
  std::string text(kSuffixDigits, '0');
  for (char& digit : text) {
    digit = "0123456789abcdef"[word & 15];
    word >>= 4;
  }
  return text;
}

void remove_if_abandoned(const std::string& path) {
  OsFile file(open_descriptor(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  if (!file.is_open() || !try_lock_byte(file, kCreatorLockOffset)) return;
  // Under the lock: a creator may have given the file its final name and let go meanwhile.
  struct stat by_name, opened;
  if (lstat(path.c_str(), &by_name) != 0 || fstat(file.fd(), &opened) != 0) return;
  if (identity_of(by_name) == identity_of(opened)) unlink(path.c_str());
}

void remove_abandoned(const std::string& directory, const std::string& name) {
  const std::string prefix = temporary_prefix(name);
  std::error_code failure;
  fs::directory_iterator entries(directory, failure);
  for (; !failure && entries != fs::directory_iterator(); entries.increment(failure))
    if (is_temporary_of(entries->path().filename().string(), prefix))
      remove_if_abandoned(entries->path().string());
}

Error open_failure(int error_number, const std::string& directory) {
  Error error = os_error(error_number, "cannot create a file in", directory);
  if (error_number == ENOENT || error_number == ENOTDIR) error.code = Code::bad_argument;
  return error;
}

Result<TemporaryFile> make_temporary(const std::string& directory, const std::string& name) {
  for (uint32_t attempt = 0; attempt < kTemporaryAttemptsMax; ++attempt) {
    const std::string path =
        (fs::path(directory) / (temporary_prefix(name) + random_suffix())).string();
    OsFile file(open_descriptor(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file.is_open() && errno == EEXIST) continue;
    if (!file.is_open()) return open_failure(errno, directory);
    TemporaryFile temporary(std::move(file), path);
    struct stat status;
    if (try_lock_byte(temporary.file(), kCreatorLockOffset) &&
        fstat(temporary.file().fd(), &status) == 0 && status.st_nlink != 0)
      return temporary;
  }
  return Error{.code = Code::io_error, .detail = "cannot create a temporary file in " + directory};
}

Error too_little(uint64_t needed_bytes, uint64_t available_bytes, const std::string& where) {
  return Error{.code = Code::no_memory,
               .detail = "the book needs " + std::to_string(needed_bytes) + " bytes, but only " +
                         std::to_string(available_bytes) + " are available " + where +
                         ", or give the book fewer payments, records or sessions"};
}

// hugetlbfs has its own pool of pages, which MemAvailable does not count.
Result<void> compare_with_memory(const struct statfs& file_system, uint64_t bytes) {
  if (file_system.f_type == HUGETLBFS_MAGIC) return {};
  const std::optional<uint64_t> available = available_memory_bytes();
  if (!available || *available >= bytes) return {};
  if (const auto of_cgroup = cgroup_memory_bytes(); of_cgroup && *of_cgroup < bytes)
    return too_little(
        bytes, *of_cgroup,
        "under the memory limit of the cgroup. Raise that limit (MemoryMax=, docker --memory)");
  return too_little(bytes, *available, "on this host (MemAvailable). Free some memory");
}

Error explain_full_directory(const OsFile& file, const std::string& path, uint64_t bytes) {
  struct statfs file_system;
  if (ftruncate(file.fd(), 0) != 0 || fstatfs(file.fd(), &file_system) != 0)
    return os_error(ENOMEM, "cannot allocate", path);
  const auto block_bytes = static_cast<uint64_t>(file_system.f_bsize);
  return too_little(
      bytes, file_system.f_bavail * block_bytes,
      "in the directory " + fs::path(path).parent_path().string() + ", out of " +
          std::to_string(file_system.f_blocks * block_bytes) +
          ". Free space there or enlarge it (docker --shm-size, mount -o remount,size=)");
}

// A sparse file only gets its size here, and its memory when it is mapped.
Result<void> allocate(const OsFile& file, const std::string& path, const FixedHeader& header) {
  const uint64_t bytes = header.file_bytes;
  struct statfs file_system;
  if (fstatfs(file.fd(), &file_system) != 0)
    return os_error(errno, "cannot examine the file system of", path);
  if (auto compared = compare_with_memory(file_system, count_used_bytes(header)); !compared) return compared;
  // Beyond that limit the kernel kills the caller by SIGXFSZ.
  if (rlimit limit{}; getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < bytes)
    return too_little(bytes, limit.rlim_cur,
                      "under the limit on file size. Raise ulimit -f (LimitFSIZE=)");
  if (header.geometry.grows_in_place) {
    if (ftruncate(file.fd(), static_cast<off_t>(bytes)) == 0) return {};
    return os_error(errno, "cannot set the size of", path);
  }
  allocate_huge_pages(file, bytes);
  const int failure = allocate_range(file.fd(), 0, bytes);
  if (failure == 0) return {};
  if (failure != ENOSPC && failure != ENOMEM) return os_error(failure, "cannot allocate", path);
  return explain_full_directory(file, path, bytes);
}

// The owner last: another's file is not ours to change. What the file has already is not set again.
Result<void> set_rights(const OsFile& file, const std::string& path, const CreateRequest& request,
                        mode_t mode) {
  constexpr auto kKeep = static_cast<uid_t>(-1);
  struct stat now;
  if (fstat(file.fd(), &now) != 0) return os_error(errno, "cannot stat", path);
  const gid_t group = request.group.value_or(now.st_gid);
  const uid_t owner = request.owner.value_or(now.st_uid);
  if (group != now.st_gid && fchown(file.fd(), kKeep, group) != 0)
    return os_error(errno, "cannot change the group of", path);
  if (mode != (now.st_mode & 07777) && fchmod(file.fd(), mode) != 0)
    return os_error(errno, "cannot change the mode of", path);
  if (owner != now.st_uid && fchown(file.fd(), owner, kKeep) != 0)
    return os_error(errno, "cannot change the owner of", path);
  return {};
}

Result<std::unique_ptr<Mapping>> map_new(const TemporaryFile& temporary, const std::string& path,
                                         const CreateRequest& request) {
  // First of all: `format` may write elsewhere what this file is to look like.
  if (auto given = set_rights(temporary.file(), path, request, request.mode.value_or(kModeDefault));
      !given)
    return given.error();
  struct stat status;
  if (fstat(temporary.file().fd(), &status) != 0) return os_error(errno, "cannot stat", path);
  // 2 MiB where the directory gives huge pages, on a tmpfs mounted so and on hugetlbfs.
  const uint64_t block_bytes = static_cast<uint64_t>(status.st_blksize);
  Result<FixedHeader> header =
      lay_out(request, block_bytes % kHugePageBytes == 0 ? block_bytes : kPageBytes);
  if (!header) return header.error();
  if (Result<void> done = allocate(temporary.file(), path, *header); !done) return done.error();
  Result<std::unique_ptr<Mapping>> mapping =
      MappingAccess::map(temporary.file(), path, Access::read_write, *header);
  if (!mapping) return mapping.error();
  if (header->geometry.grows_in_place && !try_allocate_ranges(**mapping, std::nullopt, {}))
    return explain_full_directory(temporary.file(), path, count_used_bytes(*header));
  MappingAccess::write_header(**mapping);
  stamp_with_this_boot(**mapping);
  return mapping;
}

Result<void> fill(const TemporaryFile& temporary, const std::string& path,
                  const CreateRequest& request,
                  const std::function<Result<void>(Mapping&)>& format) {
  const auto mapping = map_new(temporary, path, request);
  if (!mapping) return mapping.error();
  if (Result<void> formatted = format(**mapping); !formatted) return formatted;
  return sync_header_page(**mapping);
}

// Whole, under its temporary name.
Result<TemporaryFile> make_whole(const CreateRequest& request, const std::string& path,
                                 const std::function<Result<void>(Mapping&)>& format) {
  remove_abandoned(request.directory, request.name);
  Result<TemporaryFile> temporary = make_temporary(request.directory, request.name);
  if (!temporary) return temporary.error();
  base::fault_point(base::FaultPoint::create_after_file);
  if (Result<void> filled = fill(*temporary, path, request, format); !filled) return filled.error();
  base::fault_point(base::FaultPoint::create_before_rename);
  return temporary;
}

}  // namespace

Result<void> create(const CreateRequest& request,
                    const std::function<Result<void>(Mapping&)>& format) {
  base::arm_fault_from_environment();
  Result<std::string> path = book_path(request.directory, request.name);
  if (!path) return path.error();
  struct stat status;
  if (lstat(path->c_str(), &status) == 0) return Error{.code = Code::book_exists, .detail = *path};
  Result<TemporaryFile> temporary = make_whole(request, *path, format);
  if (!temporary) return temporary.error();
  return temporary->rename_to(*path, TemporaryFile::Taken::fail);
}

Result<void> replace(const CreateRequest& request,
                     const std::function<Result<void>(Mapping&)>& format,
                     const std::function<Result<void>()>& retire) {
  Result<std::string> path = book_path(request.directory, request.name);
  if (!path) return path.error();
  Result<TemporaryFile> temporary = make_whole(request, *path, format);
  if (!temporary) return temporary.error();
  if (Result<void> retired = retire(); !retired) return retired;
  base::fault_point(base::FaultPoint::replace_before_rename);
  return temporary->rename_to(*path, TemporaryFile::Taken::replace);
}

Result<void> create_unnamed(const CreateRequest& request,
                            const std::function<Result<void>(Mapping&)>& use) {
  Result<std::string> path = book_path(request.directory, request.name);
  if (!path) return path.error();
  Result<TemporaryFile> temporary = make_whole(request, *path, use);
  return temporary ? Result<void>() : temporary.error();
}

Result<std::unique_ptr<Mapping>> create_private(const CreateRequest& request) {
  Result<std::string> path = book_path(request.directory, request.name);
  if (!path) return path.error();
  remove_abandoned(request.directory, request.name);
  Result<TemporaryFile> temporary = make_temporary(request.directory, request.name);
  if (!temporary) return temporary.error();
  return map_new(*temporary, *path, request);
}

Result<void> try_rights(const CreateRequest& request) {
  Result<std::string> path = book_path(request.directory, request.name);
  if (!path) return path.error();
  Result<TemporaryFile> temporary = make_temporary(request.directory, request.name);
  if (!temporary) return temporary.error();
  if (auto given =
          set_rights(temporary->file(), *path, request, request.mode.value_or(kModeDefault));
      !given)
    return given;
  const OsFile again(open_descriptor(temporary->path().c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  return again.is_open() ? Result<void>() : os_error(errno, "cannot open", *path);
}

Result<void> change_rights(const Mapping& mapping, const CreateRequest& request) {
  const std::string& path = mapping.path();
  const OsFile file(open_descriptor(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  struct stat now;
  if (!file.is_open() || fstat(file.fd(), &now) != 0) return os_error(errno, "cannot open", path);
  return set_rights(file, path, request, request.mode.value_or(now.st_mode & 07777));
}

}  // namespace casbook::arena
