// Watches a target that another feed writes to, and decides when this feed takes over.
//
// There is no election and no lock. The target refuses every batch that does not continue from its
// position, so a feed that takes over too early only sends the other feed to stand by. This also
// works through a connection pooler, and beside feeds of earlier releases.
#pragma once

#include "api/core.h"
#include "feed/target.h"

namespace casbook::feed {

class Standby {
 public:
  Standby(const api::Core& core, Target& target) : core_(core), target_(target) {}

  // Blocks until another feed shows progress, and returns the target's position. Returns nothing
  // if this feed should take over. Errors, beside those of the target: book_moved.
  Result<std::optional<Position>> await_other_feed();

 private:
  bool shows_progress(const Activity& activity) const;

  const api::Core& core_;
  Target& target_;
  std::optional<Activity> last_;
};

}  // namespace casbook::feed
