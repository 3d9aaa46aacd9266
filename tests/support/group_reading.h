#pragma once

#include "protocol/group_reader.h"
#include "shard_history/host_history.h"

namespace casbook::test_support {

// Returns a reader that takes every group to be up, and opens the own history for each request.
inline sharding::GroupReader make_reader(const sharding::PinnedSession& session,
                                         sharding::Link& link) {
  static constexpr std::chrono::seconds kTimeout{30};
  const auto answer_here = [core = session.share_core()](const sharding::Request& request) {
    return sharding::HostHistory(core, kTimeout).answer(request);
  };
  return {session.core(), link, kTimeout, answer_here, [](uint32_t) { return Result<void>(); }};
}

}  // namespace casbook::test_support
