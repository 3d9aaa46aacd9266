// casbook groups end: finishes a payment across groups that does not finish by itself.
#include "base/quote.h"
#include "groups/command_context.h"
#include "protocol/halves.h"
#include "protocol/reconciliation.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

struct StuckPayment {
  uint32_t group = 0;
  sharding::CrossingLine open;
};

// Errors: payment_missing if all groups answer and none has it.
Result<StuckPayment> find_stuck(CommandContext& context, const PaymentId& id) {
  Error failure = base::error_of(
      Code::payment_missing, "no group has an unfinished payment " + base::quoted(id.value.text()));
  for (const auto& [group, hosts] : context.layout.groups) {
    const auto report = context.link.ask(context.layout.cluster, group, sharding::ReadTransit{true},
                                         kAnswerTimeout);
    if (!report) failure = report.error();
    if (!report) continue;
    for (const sharding::CrossingLine& open : report->open)
      if (open.payment == id.value) return StuckPayment{group, open};
  }
  return failure;
}

// The payee's group has forgotten its decision, so the groups' histories have to tell. The payment
// may have been sent on to any of them.
Result<book::Decision> find_decision_in_history(CommandContext& context,
                                                const StuckPayment& stuck) {
  const sharding::ListHalves request{stuck.group, stuck.open.since_ms - sharding::kClockMarginMs, 0,
                                     stuck.open.payment};
  std::optional<uint32_t> incomplete;
  for (const auto& [group, hosts] : context.layout.groups) {
    // The payer's book can have credited the payee only in the attempt that it still has open.
    if (group == stuck.group && group != stuck.open.peer) continue;
    const auto found = sharding::ask_for_halves(context.link, context.layout.cluster, group,
                                                request, context.timeout);
    if (!found) return found.error();
    const auto is_its_credit = [&](const sharding::Half& half) {
      return half.is_credit && (half.peer == 0 || stuck.open.may_have_led_to(half.credit));
    };
    const auto credit = std::ranges::find_if(found->halves, is_its_credit);
    if (credit != found->halves.end()) return book::Decision{{}, group, credit->credit.attempt};
    if (!found->is_complete) incomplete = group;
  }
  if (incomplete && context.assumed.empty())
    return base::error_of(
        Code::past_missing,
        "group " + std::to_string(*incomplete) +
            " may have credited the payee in a gap of its history. Find that out from "
            "its feed or a backup, and pass --assume paid or --assume refused");
  return book::Decision{incomplete && context.assumed == "paid" ? Code{} : Code::payee_missing};
}

Result<book::Decision> obtain_decision(CommandContext& context, const StuckPayment& stuck) {
  if (!context.layout.groups.contains(stuck.open.peer))
    return find_decision_in_history(context, stuck);
  const auto answer =
      context.link.ask(context.layout.cluster, stuck.open.peer,
                       sharding::CancelAttempt{stuck.group, stuck.open.attempt}, kAnswerTimeout);
  if (!answer) return answer.error();
  if (answer->stop_reason == Code::payment_too_old) return find_decision_in_history(context, stuck);
  if (answer->decided.empty())
    return base::error_of(answer->stop_reason,
                          "reported by group " + std::to_string(stuck.open.peer));
  return answer->decided.front();
}

}  // namespace

Result<cli::ExitCode> end_payment(CommandContext& context) {
  const auto id = PaymentId::parse(context.operands.at(0));
  if (!id) return id.error();
  if (context.operands.size() != 1) return base::bad_argument("expected the ID of one payment");
  if (!context.assumed.empty() && context.assumed != "paid" && context.assumed != "refused")
    return bad_word("--assume", "paid or refused", context.assumed);
  // Ends: each further round follows the payee's slot to a later owner.
  for (;;) {
    const auto stuck = find_stuck(context, *id);
    if (!stuck) return stuck.error();
    const auto book = context.link.ask(context.layout.cluster, stuck->group, sharding::Describe{},
                                       kAnswerTimeout);
    if (!book) return book.error();
    if (!book->admission.is_admitted)
      return base::error_of(Code::not_admitted, "use casbook groups reconcile for a restored book");
    const auto decision = obtain_decision(context, *stuck);
    if (!decision) return decision.error();
    const auto ended =
        context.link.ask(context.layout.cluster, stuck->group,
                         sharding::EndAttempt{stuck->open, *decision}, kAnswerTimeout);
    if (!ended) return ended.error();
    if (decision->code == Code::slot_moved) continue;
    cli::print_object(
        {{"payment", id->value.text()},
         {"group", stuck->group},
         {"outcome", decision->code == Code{} ? "executed" : code_name(decision->code)}},
        context.as_json);
    return cli::ExitCode::done;
  }
}

}  // namespace casbook::groups
