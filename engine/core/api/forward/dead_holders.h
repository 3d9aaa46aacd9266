// Frees the leases of this host's dead processes while another host leads. The leader cannot see
// those deaths, and judges only its own processes (arena/host_holders.h).
#pragma once

#include <map>

#include "api/forward/caller.h"

namespace casbook::api {

// One thread at a time.
class DeadHolders {
 public:
  // Examines the next part of the table of leases, and asks the leader to free what it finds.
  void look(const Core& core);
  // Makes the next pass faster, because a process may have died.
  void hurry() { urgent_cells_ = UINT64_MAX; }

 private:
  Caller caller_;
  std::map<std::pair<uint64_t, Position>, CallPtr> freeing_;  // by the lease's place and token
  uint64_t next_cell_ = 0;
  uint64_t urgent_cells_ = 0;
};

}  // namespace casbook::api
