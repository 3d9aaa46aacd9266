#include "api/forward/lease_forwarding.h"

#include "base/random_word.h"

namespace casbook::api {

Result<Grant> as_of_now(Result<Grant> grant, const ForwardedCall& call) {
  if (!grant || grant->remaining == kNoEndRemaining) return grant;
  grant->remaining -= call.age_of_answer();
  return grant->remaining.count() > 0 ? grant : Code::lease_expired;
}

Result<std::vector<Grant>> forward_acquire(SessionAccess::Impl& session, AcquireCall call,
                                           int64_t begun_ns, const CallOptions& options) {
  const bool has_own_id = call.options.operation_id != 0;
  if (!has_own_id) call.options.operation_id = base::random_word();
  call.holder = session.name_holder();
  if (std::chrono::milliseconds& wait = call.options.wait; wait.count() > 0) {
    const std::chrono::milliseconds passed((base::monotonic_ns() - begun_ns) / base::kNsPerMs);
    wait = std::max(wait - passed, std::chrono::milliseconds(1));
  }
  const CallPtr sent = session.caller().submit(call, preceding_book(options));
  session.await(*sent, call.options.wait.count() > 0 ? call.options.stop : std::stop_token());
  auto grants = sent->answer<AcquireCall::Answer>();
  if (!grants) return grants;
  for (Grant& grant : *grants) {
    const auto now = as_of_now(grant, *sent);
    if (!now) return now.error();
    grant = *now;
    grant.replayed &= has_own_id;
  }
  return grants;
}

Result<Grant> forward_for_grant(SessionAccess::Impl& session, const AnyCall& call,
                                const CallOptions& options) {
  const CallPtr sent = session.caller().submit(call, preceding_book(options));
  session.await(*sent);
  return as_of_now(sent->answer<Grant>(), *sent);
}

Result<Revoked> forward_revoke(SessionAccess::Impl& session, const RevokeCall& call,
                               const CallOptions& options) {
  const CallPtr sent = session.caller().submit(call, options);
  session.await(*sent, call.evicts ? call.options.stop : std::stop_token());
  return sent->answer<Revoked>();
}

Result<Position> forward_step(SessionAccess::Impl& session, const RemoteStep::Work& work,
                              const CallOptions& options) {
  RemoteStep step(options.deadline_ns);
  // Bounded by the deadline.
  for (;;) {
    if (auto result = step.run(*session.book->share(), session.caller(), work)) return *result;
    session.await(*step.call());
    if (auto result = step.take_answer()) return *result;
  }
}

}  // namespace casbook::api
