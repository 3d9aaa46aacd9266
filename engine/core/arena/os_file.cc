#include "arena/os_file.h"

#include <cerrno>
#include <clocale>
#include <cstring>

#include <fcntl.h>
#include <sys/eventfd.h>

namespace casbook::arena {
namespace {

Code code_of(int error_number) {
  switch (error_number) {
    case EACCES:
    case EPERM:
    case EROFS:
      return Code::no_permission;
    case ENOMEM:
    case ENOSPC:
    case EDQUOT:
      return Code::no_memory;
    default:
      return Code::io_error;
  }
}

const char* way_out_of(int error_number) {
  switch (error_number) {
    case EMFILE:
      return ": raise ulimit -n (LimitNOFILE=)";
    case ENFILE:
      return ": raise the sysctl fs.file-max";
    case EFBIG:
      return ": raise ulimit -f (LimitFSIZE=)";
    case ENOMEM:
      return ": free memory, or raise ulimit -v (LimitAS=)";
    case ENOLCK:
      return ": use a file system that supports file locks";
    default:
      return "";
  }
}

// open() returns the lowest free number, so it never replaces what another thread has just opened.
void fill_standard_streams(int flags) {
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (fcntl(stream, F_GETFD) >= 0) continue;
    if (const int fd = open("/dev/null", flags); fd > STDERR_FILENO) close(fd);
  }
}

}  // namespace

void reserve_standard_streams() { fill_standard_streams(O_PATH | O_CLOEXEC); }

void open_missing_streams() { fill_standard_streams(O_RDWR); }

int move_above_standard_streams(int fd) {
  if (fd < 0 || fd > STDERR_FILENO) return fd;
  const int copy = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  close(fd);
  return copy;
}

int open_descriptor(const char* path, int flags, mode_t mode) {
  reserve_standard_streams();
  return move_above_standard_streams(open(path, flags, mode));
}

OsFile make_event() {
  reserve_standard_streams();
  return OsFile(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
}

Error os_error(int error_number, const char* call, const std::string& path) {
  static const locale_t english = newlocale(LC_ALL_MASK, "C", nullptr);
  const char* text = strerror_l(error_number, english);
  return Error{.code = code_of(error_number),
               .detail = std::string(call) + " " + path + ": " + (text ? text : "unknown error") +
                         way_out_of(error_number),
               .error_number = error_number};
}

}  // namespace casbook::arena
