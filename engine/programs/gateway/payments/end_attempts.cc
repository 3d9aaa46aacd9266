// Ends the earlier attempts of a payment ID, before a client reports a refusal.
#include "api/attempts.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"

namespace casbook::gateway {

Result<void> run_request(Call& call, const service::EndAttempts& request) {
  const auto write = [](Reply& reply, const Result<book::EndedAttempts>& ended) {
    return ended ? answered(reply.answer(ended->is_id_used, ended->floor)) : ended.error();
  };
  PaymentId id;
  std::optional<AccountId> payer;
  if (auto parsed = parse_id("payment id", request.id, id); !parsed) return parsed;
  if (!request.payer.empty())
    if (auto parsed = parse_id("payer", request.payer, payer.emplace()); !parsed) return parsed;
  if (auto allowed = call.user().expect(Right::pay); !allowed) return allowed;
  if (auto allowed = call.user().check_payment_id(id); !allowed) return allowed;
  if (auto routed = route_by(call, payer); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  if (!call.is_forwarded)
    return write(call.reply, api::end_attempts(call.file->session(), id, call.slot));
  const api::CallPtr sent = forward_payments(call, api::EndAttemptsCall{id, call.slot}, 1);
  answer_when_forwarded(call, [write, sent](Reply& reply) {
    return write(reply, sent->answer<book::EndedAttempts>());
  });
  return {};
}

}  // namespace casbook::gateway
