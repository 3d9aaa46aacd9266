// Decides when a request may start: under its user's rate, and while the gateway is overloaded.
//
// A request that cannot start in time is refused at once with `backpressure`, and uses up none of
// the rate. Work is then spent only on clients that still wait for the reply.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Admits, postpones or refuses a request. Precondition: it has not been admitted, and has changed
// nothing.
Result<void> admit(Call& call);
// The same, but it never refuses. This is for requests such as MULTI and SELECT, without which the
// rest of a pipeline would have another meaning.
Result<void> admit_without_refusal(Call& call);

}  // namespace casbook::gateway
