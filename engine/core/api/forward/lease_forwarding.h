// The lease calls of a session that need more than a message to be forwarded.
#pragma once

#include "api/forward/remote_step.h"
#include "api/forward/session_forwarding.h"

namespace casbook::api {

// Shortens the grant by the time that its answer may have been under way.
Result<Grant> as_of_now(Result<Grant> grant, const ForwardedCall& call);

// `call` has the names and the options. The wait of the options began at `begun_ns`.
Result<std::vector<Grant>> forward_acquire(SessionAccess::Impl& session, AcquireCall call,
                                           int64_t begun_ns, const CallOptions& options);
// For a call that answers with one grant.
Result<Grant> forward_for_grant(SessionAccess::Impl& session, const AnyCall& call,
                                const CallOptions& options);
Result<Revoked> forward_revoke(SessionAccess::Impl& session, const RevokeCall& call,
                               const CallOptions& options);
Result<Position> forward_step(SessionAccess::Impl& session, const RemoteStep::Work& work,
                              const CallOptions& options);

// Returns the timeout of a forwarded call that may wait so long for a lease.
inline std::chrono::milliseconds timeout_with_wait(std::chrono::milliseconds wait) {
  return std::clamp(wait, std::chrono::milliseconds(0), kLeaseTtlMax) + kForwardTimeout;
}

}  // namespace casbook::api
