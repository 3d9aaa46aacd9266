// Waits out a temporary shortage of resources, in places where an error would close the book.
#pragma once

#include <functional>
#include <string>

#include "base/host_limits.h"

namespace casbook::journal {

// Thread-safe.
struct Shortage {
  base::HostLimits limits{};
  std::string directory{};  // for messages
  // True if the file system may need space to overwrite allocated blocks. Otherwise ENOSPC from
  // such a write comes from the underlying device, and counts as a disk failure.
  bool copies_on_write = false;

  // Returns whether the errno means a shortage of descriptors or space, or the file size limit.
  bool may_pass(int error_number) const;
  // Retries `call`, which returns an errno, and reports the shortage, for as long as `limits`
  // allows. Never use it for a sync, because a retry can succeed although the data was lost.
  int wait_out(const std::function<int()>& call) const;
};

}  // namespace casbook::journal
