// The answers to other groups, and to `casbook groups`, that come from this host's history.
// Blocking.
#pragma once

#include "protocol/messages.h"

namespace casbook::gateway {

struct HostedBook {
  std::string name;
  std::string directory;
};

// Returns a source that has the ring, the journal and the archive.
sharding::RecordSource records_in_history(std::shared_ptr<api::Core> core);

// Precondition: sharding::is_slow(), and the request is no step of a backup.
Result<sharding::Answer> answer_from_history(const HostedBook& hosted,
                                             const std::shared_ptr<api::Core>& core,
                                             const sharding::Request& request);

}  // namespace casbook::gateway
