// What a node of a cluster tells when it comes to stand otherwise: a line for each change, once.
#pragma once

#include "maintenance/host/config.h"
#include "maintenance/rebuild/hosted_arena.h"

namespace casbook::daemon {

class NodeEvents {
 public:
  explicit NodeEvents(const Config& config) : config_(config) {}

  // After anything that may have changed the node, under its mutex: role, members, quarantine. A
  // book of which nothing more is expected is called failed in its arena.
  void look(const replicate::Node& node, HostedArena& arena);
  // Now and then, under its mutex: says once that the book leads, or follows a leader.
  void look_for_service(const replicate::Node& node);

 private:
  void tell_role(const replicate::Node& node) const;
  void tell_members(const replicate::Node& node);
  void tell_quarantine(const replicate::Node& node, HostedArena& arena);

  const Config& config_;
  replicate::Standing standing_ = replicate::Standing::following;
  raft::Role role_ = raft::Role::follower;
  uint64_t configuration_version_ = UINT64_MAX;
  raft::Configuration members_;
  bool is_quarantined_ = false, is_serving_ = false;
};

}  // namespace casbook::daemon
