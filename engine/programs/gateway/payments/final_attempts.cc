#include "gateway/payments/final_attempts.h"

#include "api/declines.h"
#include "gateway/cluster/forwarding.h"

namespace casbook::gateway {

namespace {

// A new stamp is stale only if the floor has risen during the attempt.
constexpr uint32_t kStampRenewalsMax = 8;

Result<void> run_stamped(Call& call, const PaymentId& id,
                         const std::function<Result<void>()>& attempt) {
  call.stamp = choose_stamp(call, {&id, 1});
  Result<void> done = attempt();
  for (uint32_t i = 0; !done && call.file && i < kStampRenewalsMax; ++i) {
    const std::optional<Position> stamp = renew_stamp(call, id, done.error());
    if (!stamp) break;
    call.stamp = *stamp;
    done = attempt();
  }
  return done;
}

// The leader finishes its own refusals. This one comes from the follower's book.
Result<void> finish_on_leader(Call& call, const PaymentId& id, const Error& refusal) {
  const auto known = call.file->core().ids.find(id);
  if (known && !book::is_unreadable(known)) return refusal;
  const api::CallPtr sent = forward_payments(call, api::EndAttemptsCall{id, call.slot}, 1);
  answer_when_forwarded(call, [sent, refusal](Reply&) -> Result<void> {
    const auto ended = sent->answer<book::EndedAttempts>();
    if (!ended) return ended.error();
    if (!ended->is_id_used) return refusal;
    return base::error_of(Code::outcome_unknown, "another attempt has used the ID meanwhile");
  });
  return {};
}

}  // namespace

Position choose_stamp(const Call& call, std::span<const PaymentId> ids) {
  SenderStamps& stamps = *call.client.stamps;
  const Position latest = call.file->last_position();
  // A batch cannot repeat one payment without changing their order, so its stamp must be exact.
  return stamps.choose(call.file->core(), ids, stamps.sent_after(),
                       ids.size() == 1 ? stamps.round_down(latest) : latest);
}

std::optional<Position> renew_stamp(const Call& call, const PaymentId& id, const Error& refusal) {
  if (refusal.reason != base::Reason::stale_stamp) return std::nullopt;
  SenderStamps& stamps = *call.client.stamps;
  const Position latest{static_cast<uint64_t>(refusal.amount.value_or(1))};
  const Position stamp = stamps.choose(call.file->core(), {&id, 1}, stamps.sent_after(), latest);
  return stamp == latest ? std::optional(stamp) : std::nullopt;
}

// A list commits as a whole, so the floor of its first ID is enough.
Result<void> run_finally(Submission& sent, const std::function<Result<void>()>& attempt) {
  Call& call = sent.call;
  CASBOOK_ASSERT(call.file);
  if (call.stamp != Position{}) return attempt();
  const Payment& first = sent.members[0].payment;
  const PaymentId id = first.id();
  Result<void> done = call.is_forwarded ? attempt() : run_stamped(call, id, attempt);
  if (done || !call.file || !api::is_unrecorded_decline(done.error())) return done;
  if (call.is_forwarded) return finish_on_leader(call, id, done.error());
  const auto refusal = api::finish_refusal(SessionAccess::impl_of(call.file->session()), first,
                                           call.slot, done.error());
  if (!refusal) return attempt();
  return refusal->code == done.error().code ? done : *refusal;
}

Error explain_stale_stamp(Error refusal) {
  if (refusal.reason == base::Reason::stale_stamp)
    refusal.detail +=
        ". This attempt may have been sent before its ID was declined, so it was not carried out. "
        "Send it again if it is still wanted";
  return refusal;
}

}  // namespace casbook::gateway
