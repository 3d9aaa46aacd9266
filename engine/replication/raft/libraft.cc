#include "raft/libraft.h"

#include "base/error.h"
#include "raft/raft_shim.h"

namespace casbook::raft {

Result<void> expect_libraft() {
  if (raft_shim_has_library()) return {};
  return base::bad_argument(
      "this build of casbook has no libraft, so it can serve only a single host. For a cluster, "
      "install libraft 0.22.1 or later (in Debian: libraft-dev), and then configure and build "
      "casbook again");
}

}  // namespace casbook::raft
