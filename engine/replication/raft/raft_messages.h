// Converts messages to and from libraft's form, preserving libraft's version field (D7).
#pragma once

#include "raft/raft_shim.h"
#include "raft/rpc.h"

namespace casbook::raft {

// Returns whether libraft has a counterpart of this message.
inline bool is_of_raft(const Rpc& message) {
  return std::visit([](const auto& m) { return requires { m.version; }; }, message);
}
// Omits the entries of an AppendEntries. Precondition: is_of_raft().
RaftShimMessage to_raft(uint64_t from, const Rpc& message);
// Precondition: the message is not an InstallSnapshot.
OutgoingRpc from_raft(const RaftShimMessage& message);

uint64_t term_of(const Rpc& message);

}  // namespace casbook::raft
