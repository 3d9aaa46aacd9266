// Runs a request, and determines when its answer may be sent.
#pragma once

#include "gateway/commands/service.h"

namespace casbook::gateway {

// Leaves the answer in `reply`. Returns nothing if the request is postponed: it has changed
// nothing, and is to be dispatched again before any later one of this client. `worker` is null
// outside a parallel phase. Precondition with a worker: client.can_run_in_parallel().
std::optional<Condition> dispatch(Service& service, Client& client, Words words,
                                  const FlatRequest* flat, Reply& reply, Worker* worker = nullptr);

// Returns when to try a postponed request again. The pause grows with its age.
inline uint64_t schedule_retry(uint64_t began_ms, uint64_t now_ms) {
  constexpr uint64_t kPauseMsMax = 100;
  return now_ms + std::min(1 + (now_ms - began_ms) / 4, kPauseMsMax);
}

}  // namespace casbook::gateway
