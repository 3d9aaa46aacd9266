// The rule by which a request waits while the book cannot serve it for the moment: while the daemon
// restarts, a table grows, the ring is full, or the leader changes.
//
// A command only returns the refusal. The request is then postponed, and is run again from its
// start until its timeout ends.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns whether wait_out() would postpone the request.
bool can_wait_out(Call& call, const Error& refusal);
// Postpones the request if the cause of `refusal` may pass in time. Otherwise it returns the error
// for the client. Precondition: the call is not postponed.
Error wait_out(Call& call, const Error& refusal);

// Returns the error of a batch that has failed as a whole after an earlier attempt paid a part.
Error interrupted_batch();

// Updates Service::down_since_ms. Call it a few times a second.
void observe_outage(Service& service);

}  // namespace casbook::gateway
