// casbook groups end: finishes a payment across groups that does not finish by itself.
#include "base/quote.h"
#include "book/ids/payment_ids.h"
#include "groups/command_context.h"
#include "protocol/reconciliation.h"
#include "shared/output.h"

namespace casbook::groups {

namespace {

struct StuckPayment {
  uint32_t group = 0;
  sharding::CrossingLine open;
};

// Payers in different slots can use one ID.
struct WantedPayment {
  PaymentId id;
  std::optional<uint32_t> payer_slot{};

  bool matches(const sharding::CrossingLine& open) const {
    return open.payment == id.value &&
           (!payer_slot || book::slot_in_content(open.content) == *payer_slot);
  }
};

Result<WantedPayment> read_wanted(const CommandContext& context) {
  if (context.operands.size() != 1) return base::bad_argument("expected the ID of one payment");
  const auto id = PaymentId::parse(context.operands[0]);
  if (!id) return id.error();
  if (!context.payer) return WantedPayment{*id};
  const auto payer = AccountId::parse(*context.payer);
  if (!payer) return bad_word("--payer", "the ID of an account", *context.payer);
  return WantedPayment{*id, slot_of(*payer)};
}

// Errors: payment_missing if all groups answer and none has it; bad_argument if several match.
Result<StuckPayment> find_stuck(CommandContext& context, const WantedPayment& wanted) {
  const std::string name = base::quoted(wanted.id.value.text());
  Result<StuckPayment> found =
      base::error_of(Code::payment_missing, "no group has an unfinished payment " + name +
                                                (context.payer ? " of this payer" : ""));
  for (const auto& [group, hosts] : context.layout.groups) {
    const auto report = context.link.ask(context.layout.cluster, group, sharding::ReadTransit{true},
                                         kAnswerTimeout);
    if (!report && !found) found = report.error();
    if (!report) continue;
    for (const sharding::CrossingLine& open : report->open) {
      if (!wanted.matches(open)) continue;
      if (found)
        return base::bad_argument("several payers have an unfinished payment " + name +
                                  ". Name the first debited account with --payer");
      found = StuckPayment{group, open};
    }
  }
  return found;
}

// The payee's group has forgotten its decision, so the groups' histories have to tell. The payment
// may have been sent on to any of them.
Result<sharding::Decision> find_decision_in_history(CommandContext& context,
                                                    const StuckPayment& stuck) {
  const sharding::ListBookings request{stuck.group, stuck.open.since_ms - sharding::kClockMarginMs,
                                       0, stuck.open.payment};
  std::optional<uint32_t> incomplete;
  for (const auto& [group, hosts] : context.layout.groups) {
    // The payer's book can have credited the payee only in the attempt that it still has open.
    if (group == stuck.group && group != stuck.open.peer) continue;
    const auto found = sharding::ask_for_bookings(context.link, context.layout.cluster, group,
                                                  request, context.timeout);
    if (!found) return found.error();
    const auto is_its_credit = [&](const sharding::Booking& booking) {
      return booking.is_credit && (booking.peer == 0 || stuck.open.may_have_led_to(booking.credit));
    };
    const auto credit = std::ranges::find_if(found->bookings, is_its_credit);
    if (credit != found->bookings.end())
      return sharding::Decision{{}, group, credit->credit.attempt};
    if (!found->is_complete) incomplete = group;
  }
  if (incomplete && context.assumed.empty())
    return base::error_of(
        Code::past_missing,
        "group " + std::to_string(*incomplete) +
            " may have credited the payee in a gap of its history. Find that out from "
            "its feed or a backup, and pass --assume paid or --assume refused");
  return sharding::Decision{incomplete && context.assumed == "paid" ? Code{} : Code::payee_missing};
}

Result<sharding::Decision> obtain_decision(CommandContext& context, const StuckPayment& stuck) {
  if (!context.layout.groups.contains(stuck.open.peer))
    return find_decision_in_history(context, stuck);
  const auto answer =
      context.link.ask(context.layout.cluster, stuck.open.peer,
                       sharding::CancelAttempt{stuck.group, stuck.open.attempt}, kAnswerTimeout);
  if (!answer) return answer.error();
  if (answer->stop_reason == Code::payment_too_old) return find_decision_in_history(context, stuck);
  if (answer->stop_reason == Code::book_full)
    return base::error_of(Code::book_full,
                          "group " + std::to_string(stuck.open.peer) +
                              " has no room to record an outcome. Run casbook resize --holds "
                              "there, and the payment will finish by itself");
  if (answer->decided.empty())
    return base::error_of(answer->stop_reason,
                          "reported by group " + std::to_string(stuck.open.peer));
  return answer->decided.front();
}

}  // namespace

Result<cli::ExitCode> end_payment(CommandContext& context) {
  auto wanted = read_wanted(context);
  if (!wanted) return wanted.error();
  if (!context.assumed.empty() && context.assumed != "paid" && context.assumed != "refused")
    return bad_word("--assume", "paid or refused", context.assumed);
  // Ends: each further round follows the payee's slot to a later owner.
  for (;;) {
    const auto stuck = find_stuck(context, *wanted);
    if (!stuck) return stuck.error();
    // A further round must not take another payer's payment if this one has ended by itself.
    wanted->payer_slot = book::slot_in_content(stuck->open.content);
    const auto source = context.link.ask(context.layout.cluster, stuck->group, sharding::Describe{},
                                         kAnswerTimeout);
    if (!source) return source.error();
    if (!source->admission.is_admitted)
      return base::error_of(Code::not_admitted, "use casbook groups reconcile for a restored book");
    const auto decision = obtain_decision(context, *stuck);
    if (!decision) return decision.error();
    const auto ended =
        context.link.ask(context.layout.cluster, stuck->group,
                         sharding::EndAttempt{stuck->open, *decision}, kAnswerTimeout);
    if (!ended) return ended.error();
    if (decision->code == Code::slot_moved) continue;
    cli::print_object(
        {{"payment", wanted->id.value.text()},
         {"group", stuck->group},
         {"outcome", decision->code == Code{} ? "executed" : code_name(decision->code)}},
        context.as_json);
    return cli::ExitCode::done;
  }
}

}  // namespace casbook::groups
