#include "arena/os_file.h"

#include <cerrno>
#include <clocale>
#include <cstring>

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

}  // namespace

Error os_error(int error_number, const char* call, const std::string& path) {
  static const locale_t english = newlocale(LC_ALL_MASK, "C", nullptr);
  const char* text = strerror_l(error_number, english);
  return Error{.code = code_of(error_number),
               .detail = std::string(call) + " " + path + ": " + (text ? text : "unknown error") +
                         way_out_of(error_number),
               .error_number = error_number};
}

}  // namespace casbook::arena
