// A file descriptor that closes itself, and errno told as an Error.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include <casbook/result.h>

namespace casbook::arena {

// A process may run with closed standard streams. A new descriptor would then get one of their
// numbers, and the program's log would go into a book or a connection. Moving it afterwards is too
// late if another thread is printing, so this fills the gaps before a descriptor is made.
//
// Reading or writing the stand-ins fails as before, and exec() closes them.
void reserve_standard_streams();
// Opens /dev/null for each closed stream instead. Each of casbook's programs begins with this.
void open_missing_streams();
// Returns `fd`, or closes it and returns a copy if it has the number of a standard stream.
int move_above_standard_streams(int fd);
// Works like open(2), but never returns the number of a standard stream.
int open_descriptor(const char* path, int flags, mode_t mode = 0);

// Its descriptor is never 0, 1 or 2, which belong to the standard streams.
class OsFile {
 public:
  OsFile() = default;
  explicit OsFile(int fd) : fd_(move_above_standard_streams(fd)) {}
  ~OsFile() { close(); }
  OsFile(OsFile&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  OsFile& operator=(OsFile&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }

  int fd() const { return fd_; }
  bool is_open() const { return fd_ >= 0; }
  void close() {
    if (is_open()) ::close(std::exchange(fd_, -1));
  }

 private:
  int fd_ = -1;
};

// Returns an eventfd that does not block, or sets errno.
OsFile make_event();

// Which file a name stands for. While one is mapped or open its inode number is not reused.
struct FileIdentity {
  uint64_t device = 0, inode = 0;
  bool operator==(const FileIdentity&) const = default;
};

inline FileIdentity identity_of(const struct stat& status) {
  return {static_cast<uint64_t>(status.st_dev), static_cast<uint64_t>(status.st_ino)};
}

// "CALL PATH: No such file or directory", under the code that the caller would act on:
// no_permission, no_memory (memory, space, quota), else io_error.
Error os_error(int error_number, const char* call, const std::string& path);

}  // namespace casbook::arena
