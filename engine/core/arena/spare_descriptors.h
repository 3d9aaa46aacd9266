// How many descriptors a process may keep open only to save time.
#pragma once

#include <algorithm>
#include <cstddef>

#include <sys/resource.h>

namespace casbook::arena {

// Returns `wanted`, or fewer if that would be more than a small share of the process's limit.
inline size_t count_spare_descriptors(size_t wanted) {
  constexpr rlim_t kShare = 32;
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  return static_cast<size_t>(std::min<rlim_t>(wanted, limit.rlim_cur / kShare));
}

}  // namespace casbook::arena
