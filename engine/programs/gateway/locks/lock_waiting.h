// CASBOOK.LOCK with WAIT. The request stands in the book's line (lock_turns.h), and sleeps.
#pragma once

#include "gateway/locks/shares.h"

namespace casbook::gateway {

// Runs `attempt` now and at each of the request's turns, until it fails or answers something other
// than nil, or until the time is over. Its argument says whether the request may take what is free.
// A request with TICKET is answered with its ticket at its turn instead, so that a client which has
// been paused is granted nothing. Errors also: wait_cancelled.
Result<void> wait_for_lock(const LockClaim& claim,
                           const std::function<Result<void>(bool is_first)>& attempt);

}  // namespace casbook::gateway
