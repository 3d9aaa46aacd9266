// CASBOOK.ASYNC and .ENDATTEMPTS, with which a client runs requests out of order and ends them.
#include "api/attempts.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/query.h"
#include "gateway/limits/admission.h"

namespace casbook::gateway {

namespace {

// The request is admitted here, so that a connection has one place in the line of its user's rate.
Result<void> run_async(Call& call) {
  constexpr std::string_view kPrefix = "casbook.";
  Client& client = call.client;
  uint64_t tag = 0;
  if (auto parsed = parse_within("tag", call.words[1], 0, INT64_MAX, tag); !parsed) return parsed;
  if (client.is_tagged) return base::bad_argument("command: expected another than CASBOOK.ASYNC");
  call.words = call.words.subspan(2);
  if (call.words.size() == 1 && is_keyword(call.words[0], "cancel"))
    return answered(call.reply.integer(client.cancel_tagged(tag)));
  if (!is_keyword(call.words[0].substr(0, kPrefix.size()), kPrefix))
    return bad_word("command", "CANCEL, or a command that begins with CASBOOK.", call.words[0]);
  if (auto admitted = admit_without_refusal(call); !admitted) return admitted;
  return client.add_tagged(tag, call.words);
}

Result<void> write_ended_attempts(Reply& reply, const Result<book::EndedAttempts>& ended) {
  if (!ended) return ended.error();
  reply.map(2).text("position").position(ended->floor);
  return answered(reply.text("used").integer(ended->is_id_used));
}

Result<void> run_end_attempts(Call& call) {
  static constexpr auto kOptions = level_options_and(kAccountOption<Query>);
  Query query{call};
  PaymentId id;
  if (auto parsed = parse_id("payment id", call.words[1], id); !parsed) return parsed;
  if (auto parsed = parse_options(call.words.subspan(2), kOptions, query); !parsed) return parsed;
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  if (auto allowed = call.user().check_payment_id(id); !allowed) return allowed;
  if (auto routed = route_by(call, query.account); !routed) return routed;
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  if (!call.is_forwarded)
    return write_ended_attempts(call.reply, api::end_attempts(call.file->session(), id, call.slot));
  const api::CallPtr sent = forward_payments(call, api::EndAttemptsCall{id, call.slot}, 1);
  answer_when_forwarded(call, [sent](Reply& reply) {
    return write_ended_attempts(reply, sent->answer<book::EndedAttempts>());
  });
  return {};
}

constexpr Command kAttemptCommands[] = {
    {"casbook.async", -3, run_async, kWrites | kParallel},
    {"casbook.endattempts", -2, run_end_attempts, kWrites, {3, 3, 1}},
};

}  // namespace

Commands attempt_commands() { return kAttemptCommands; }

}  // namespace casbook::gateway
