// Has a leader compare its own book with its journal when it differs from a follower's, and no
// majority says which is right. A checkpoint makes that comparison, and quarantines a wrong book.
#pragma once

#include <optional>

#include "arena/layout.h"
#include "node/node.h"

namespace casbook::daemon {

class TieCheck {
 public:
  // Call it under the node's mutex.
  void look(replicate::Node& node, arena::JournalLines& lines, int64_t now_ns);

 private:
  struct Request {
    uint64_t number = 0;
    uint64_t failures_before = 0;
  };

  std::optional<Request> request_;
  int64_t next_ns_ = 0;
};

}  // namespace casbook::daemon
