// Messages as libraft has them, and back. libraft's version of each travels along (D7).
#pragma once

#include "raft/raft_shim.h"
#include "raft/rpc.h"

namespace casbook::raft {

// False: libraft knows no such message.
inline bool is_of_raft(const Rpc& message) {
  return std::visit(
      [](const auto& m) {
        return requires { m.version; };
      },
      message);
}
// Without the entries of AppendEntries. Precondition: is_of_raft().
RaftShimMessage to_raft(uint64_t from, const Rpc& message);
// Not for InstallSnapshot.
OutgoingRpc from_raft(const RaftShimMessage& message);

uint64_t term_of(const Rpc& message);

}  // namespace casbook::raft
