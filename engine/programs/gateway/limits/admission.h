// Decides when a request may start: under its user's rate, and while the gateway is overloaded.
//
// A request that cannot start in time is refused at once with `backpressure`, and uses up none of
// the rate. Work is then spent only on clients that still wait for the reply.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

constexpr uint64_t kOverloadedTurnMsMin = 50;  // A shorter turn may be due to the scheduler.

// Does the work of admit() in the usual case, in which nothing limits the request.
inline bool try_admit_at_once(Call& call) {
  Client& client = call.client;
  client.is_admitted = !client.has_rate() && !client.turn && call.turn_ms() <= kOverloadedTurnMsMin;
  return client.is_admitted;
}

// Admits, postpones or refuses a request. Precondition: it has not been admitted, and has changed
// nothing.
Result<void> admit(Call& call);
// The same, but it never refuses. This is for requests such as MULTI and SELECT, without which the
// rest of a pipeline would have another meaning.
Result<void> admit_without_refusal(Call& call);

}  // namespace casbook::gateway
