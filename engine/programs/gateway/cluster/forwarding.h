// How a follower serves a request that needs the leader.
//
// A payment is sent at once and answered late, so a pipeline stays one. Any other request waits
// until the payments before it on its connection are done. A read then waits for a round that
// began after it had arrived, and is answered from this host's book.
//
// While this host rebuilds its book, a payment is answered as soon as it is durable. The other
// requests of its connection then wait until the book has it.
#pragma once

#include "api/forward/remote_step.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

// A step that is on its way to the leader, with what its last run has produced.
struct ForwardedStep {
  explicit ForwardedStep(api::CallOptions options) : remote(std::move(options)) {}

  api::RemoteStep remote;
  Reply reply;
  std::optional<StepChanges> changes;
};

// Returns whether this gateway serves clients whichever host leads. In a sharded deployment it does
// not, because clients follow redirects there anyway.
bool serves_as_any_host(const Service& service);
// Returns whether it does so for this request. A cluster client is better off with the leader.
bool may_forward(Call& call);
// Returns whether it does so now, or will once its daemon is back.
bool will_forward(Call& call);

// Postpones the request while its connection has too many forwarded payments, or, unless it is a
// forwarded payment itself, any.
Result<void> await_forwarded_payments(Call& call, bool is_forwarded_payment);
// On a follower, postpones the request until this host has all that was acknowledged before it
// arrived. Precondition: the call has entered the book.
Result<void> catch_up(Call& call);

// Postpones the request until a call that it has sent is done. It stays postponed beyond its
// deadline, because the call ends by itself then.
Error await_own_call(Call& call, const api::CallPtr& sent);

// Returns the deadline of the request on the monotonic clock.
int64_t deadline_ns_of(const Call& call);
// Returns the options of a call that may grant a lock, with the request's stamp and turn.
api::CallOptions options_of_lock(const Call& call);
// Sends payments, which count as `payments` against the connection's limit.
api::CallPtr forward_payments(Call& call, const api::AnyCall& request, size_t payments,
                              std::optional<Position> unchanged_since = {});
// Has `write` make the answer when the payments that this request has forwarded are done.
void answer_when_forwarded(Call& call, std::function<Result<void>(Reply&)> write);
// A client that knows no cluster can only try again.
Error without_redirect(Error refusal);

}  // namespace casbook::gateway
