// Waiting for what the system refuses for now, where an error would close the book.
#pragma once

#include <functional>
#include <string>

#include "base/host_limits.h"

namespace casbook::journal {

// Thread-safe.
struct Shortage {
  base::HostLimits limits{};
  std::string directory{};  // for messages
  // The file system may need room to write over allocated blocks. Elsewhere ENOSPC of such a write
  // comes from the device below, and is a failure of the disk.
  bool copies_on_write = false;

  // Returns whether waiting may help a call that answered so: no descriptor, no room, `ulimit -f`.
  bool may_pass(int error_number) const;
  // Repeats `call`, which returns an errno, while that may pass and the limits let it wait; reports
  // it meanwhile. Never for a sync: after one has failed the next one succeeds without the data.
  int wait_out(const std::function<int()>& call) const;
};

}  // namespace casbook::journal
