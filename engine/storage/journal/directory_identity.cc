#include "journal/directory_identity.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/hash.h"

namespace casbook::journal {

// Not every file system has a time of birth.
uint32_t identify_directory(const std::string& path) {
  struct statx status{};
  (void)statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &status);
  if ((status.stx_mask & STATX_BTIME) == 0) status.stx_btime = {};
  const uint64_t words[] = {status.stx_ino, static_cast<uint64_t>(status.stx_btime.tv_sec),
                            status.stx_btime.tv_nsec};
  return static_cast<uint32_t>(base::hash_bytes(words, sizeof words)) | 1;
}

}  // namespace casbook::journal
