#include "api/forward/lease_forwarding.h"

#include "base/random_word.h"

namespace casbook::api {

Result<Grant> as_of_now(Result<Grant> grant, const ForwardedCall& call) {
  if (!grant || grant->remaining == kNoEndRemaining) return grant;
  grant->remaining -= call.age_of_answer();
  return grant->remaining.count() > 0 ? grant : Code::lease_expired;
}

namespace {

Result<std::vector<Grant>> send_acquisition(SessionAccess::Impl& session, const AcquireCall& call,
                                            const CallOptions& options) {
  const CallPtr sent = session.caller().submit(call, preceding_book(options));
  session.await(*sent, call.options.wait.count() > 0 ? call.options.stop : std::stop_token());
  auto grants = sent->answer<AcquireCall::Answer>();
  if (!grants) return grants;
  for (Grant& grant : *grants) {
    const auto now = as_of_now(grant, *sent);
    if (!now) return now.error();
    grant = *now;
  }
  return grants;
}

// Alternates between attempts and waits for a turn, so that a paused caller is granted nothing.
Result<std::vector<Grant>> acquire_in_turn(SessionAccess::Impl& session, AcquireCall call,
                                           int64_t until_ns, CallOptions options) {
  const AcquireOptions& asked = call.options;
  const uint64_t holder_word = asked.detached ? lease::kDetached : call.holder.word;
  lease::WaitOptions terms{.name = call.names[0],
                           .permits = asked.permits,
                           .owner_id = asked.owner_id,
                           .identity = lease::identify_by_owner(holder_word, asked.owner_id)};
  call.options.wait = {};
  // Bounded by `until_ns`.
  for (;;) {
    options.turn = {terms.name, terms.arrival};
    auto grants = send_acquisition(session, call, options);
    if (grants) return grants;
    if (grants.error().code == Code::lease_held && asked.stop.stop_requested())
      grants = Code::wait_cancelled;
    else if (grants.error().code == Code::lease_held && base::monotonic_ns() >= until_ns)
      grants = Code::wait_timeout;
    if (grants.error().code != Code::lease_held) {
      if (terms.arrival != 0)
        session.caller().await(*session.book,
                               *session.caller().submit_end_of_turn(terms.name, terms.arrival));
      return grants;
    }
    const CallPtr wait = session.caller().submit_wait(terms, until_ns);
    session.caller().await(*session.book, *wait, asked.stop);
    const auto turn = wait->answer<lease::Arrival>();
    if (turn) terms.arrival = *turn;
    if (turn || base::monotonic_ns() >= until_ns) continue;
    if (asked.stop.stop_requested()) return Code::wait_cancelled;
    if (turn.error().code != Code::outcome_unknown) return turn.error();
  }
}

}  // namespace

Result<std::vector<Grant>> forward_acquire(SessionAccess::Impl& session, AcquireCall call,
                                           int64_t begun_ns, const CallOptions& options) {
  const bool has_own_id = call.options.operation_id != 0;
  if (!has_own_id) call.options.operation_id = base::random_word();
  call.holder = session.name_holder();
  std::chrono::milliseconds& wait = call.options.wait;
  const bool takes_turns = wait.count() > 0 && call.names.size() == 1 && !call.is_all_or_none;
  if (!takes_turns && wait.count() > 0) {
    const std::chrono::milliseconds passed((base::monotonic_ns() - begun_ns) / base::kNsPerMs);
    wait = std::max(wait - passed, std::chrono::milliseconds(1));
  }
  const std::chrono::nanoseconds time = std::clamp(wait, {}, kLeaseTtlMax);
  auto grants = takes_turns ? acquire_in_turn(session, call, begun_ns + time.count(), options)
                            : send_acquisition(session, call, options);
  if (grants)
    for (Grant& grant : *grants) grant.replayed &= has_own_id;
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
  RemoteStep step({.deadline_ns = options.deadline_ns});
  // Bounded by the deadline.
  for (;;) {
    if (auto result = step.run(*session.book->share(), session.caller(), work)) return *result;
    session.await(*step.call());
    if (auto result = step.take_answer()) return *result;
  }
}

}  // namespace casbook::api
