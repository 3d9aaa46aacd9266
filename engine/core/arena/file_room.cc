#include "arena/file_room.h"

#include <algorithm>
#include <cerrno>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

namespace casbook::arena {

int write_whole(int fd, uint64_t offset, std::span<const std::byte> bytes) {
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t count =
        pwrite(fd, bytes.data() + done, bytes.size() - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count < 0 ? errno : EIO;
    done += static_cast<size_t>(count);
  }
  return 0;
}

int allocate_range(int fd, uint64_t from, uint64_t to) {
  constexpr uint64_t kStepBytes = 64 << 20, kZeroBytes = 1 << 20;
  while (from < to) {
    const uint64_t end = std::min(from + kStepBytes, to);
    if (fallocate(fd, 0, static_cast<off_t>(from), static_cast<off_t>(end - from)) != 0) {
      const int why = errno;
      if (why != EINTR && why != EOPNOTSUPP && why != ENOSYS && why != EPERM) return why;
      const std::vector<std::byte> zeros(kZeroBytes);
      int failure = 0;
      for (uint64_t at = from; at < end && failure == 0; at += kZeroBytes)
        failure = write_whole(fd, at, {zeros.data(), std::min(kZeroBytes, end - at)});
      // Progress: hugetlbfs cannot be written, and keeps what an interrupted call has allocated.
      if (failure == EINVAL && why == EINTR) continue;
      if (failure != 0) return failure;
    }
    from = end;
  }
  return 0;
}

}  // namespace casbook::arena
