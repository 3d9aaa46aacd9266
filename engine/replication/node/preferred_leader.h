// Brings the lead back to the preferred node. Only that node knows whether it is healthy, so it
// asks for the lead, and the leader hands it over if its own configuration prefers the same node
// and that node reaches every member that the leader reaches.
#pragma once

#include "node/node_parts.h"

namespace casbook::replicate {

class PreferredLeader {
 public:
  explicit PreferredLeader(NodeParts& node) : node_(node) {}

  // Asks `leader` once this node has been able to lead, and current, for the whole settling time.
  void tick_as_follower(uint64_t leader, bool is_fit);
  // Returns the transfer that the message calls for, if it is such a request.
  std::optional<MemberRequest> judge_request(uint64_t from, const Message& message);

 private:
  int64_t settling_ns() const;
  uint64_t find_unreached() const;

  NodeParts& node_;
  std::pair<uint64_t, uint64_t> followed_{};  // leader and term, since fit_since_ns_
  int64_t fit_since_ns_ = 0, next_request_ns_ = 0;
  // Each failed transfer pauses payments, so the next one waits twice as long.
  int64_t transfer_pause_ns_ = 0, next_transfer_ns_ = 0;
};

}  // namespace casbook::replicate
