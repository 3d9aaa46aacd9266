// Raises troubles for the states in which a node runs and is heard, but does not do its part.
#pragma once

#include <map>

#include "maintenance/host/config.h"
#include "node/node.h"

namespace casbook::daemon {

class NodeHealth {
 public:
  explicit NodeHealth(const Config& config) : config_(config) {}
  ~NodeHealth();
  NodeHealth(const NodeHealth&) = delete;
  NodeHealth& operator=(const NodeHealth&) = delete;

  // Call it under the node's mutex.
  void look(const replicate::Node& node, int64_t now_ns);

 private:
  void check_membership(const replicate::Node& node);
  void check_own_lag(const replicate::Node& node, int64_t now_ns);
  void check_followers(const replicate::Node& node, int64_t now_ns);

  // What a follower is expected to sync, and since when it has been.
  struct Goal {
    uint64_t index = 0;
    int64_t since_ns = 0;
  };

  const Config& config_;
  int64_t next_ns_ = 0;
  bool was_member_ = false;
  int64_t following_since_ns_ = 0;
  std::map<uint64_t, Goal> goals_;
};

}  // namespace casbook::daemon
