// CASBOOK.PAY, .HOLD, .CAPTURE, .CHANGEHOLD, .REFUND and .VOID.
//
// The right `pay` is needed over each account that money is taken from.
#include "api/lookup.h"
#include "api/payment_uses.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/payments/across.h"
#include "gateway/payments/instruction_terms.h"
#include "gateway/payments/lookups.h"
#include "gateway/payments/receipts.h"

namespace casbook::gateway {

namespace {

using PayOption = Option<Instruction>;

template <class... More>
constexpr auto options_and(More... more) {
  return std::array{PayOption{"guard", 2, take_guard, true},
                    PayOption{"counter", 2, take_counter, true},
                    PayOption{"code", 1, take_code},
                    PayOption{"reference", 1, take_reference},
                    PayOption{"userdata", 2, take_user_data},
                    kBalancesOption<Instruction>,
                    kLevelOption<Instruction>,
                    kTimeoutOption<Instruction>,
                    more...};
}

template <class... More>
constexpr auto pay_options_and(More... more) {
  return options_and(PayOption{"debit", 2, take_debit, true},
                     PayOption{"credit", 2, take_credit, true},
                     PayOption{"ledger", 1, take_ledger, true}, more...);
}

// Such a void is sent under the ID of its hold.
bool is_bare_void(const Instruction& sent) { return !book::has_own_id(sent.kind, sent.related); }

// Returns whether the request's id got its answer before this book joined a sharded deployment.
Result<bool> was_answered_before_joining(const Instruction& sent) {
  const Book& book = sent.call.file->book();
  const uint64_t joined = book::SlotTable(sent.call.file->core().store).head().placed;
  if (is_bare_void(sent)) {
    const api::Lookup hold(book.hold(sent.payment.id()));
    if (hold.is_unknown() && hold.error().code != Code::slot_moved) return hold.error();
    return hold.is_found() && hold->state != HoldState::open && hold->ended.value <= joined;
  }
  const api::Lookup first(book.lookup(sent.payment.id()));
  if (first.is_unknown()) return first.error();
  return first.is_found() && first->position.value != 0 && first->position.value <= joined;
}

Result<void> resolve(Instruction& sent) {
  Call& call = sent.call;
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  auto routed = route_by(call, sent.payer());
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  if (!routed) {
    const Result<bool> is_older = was_answered_before_joining(sent);
    if (!is_older) return is_older.error();
    if (!*is_older) return routed;
    sent.objection = routed.error();
  }
  return complete_payment(sent);
}

// Forwards the request. The receipt that it returns is a placeholder, which the late answer
// replaces. `read` makes the real one of the call when that is done.
template <class Read>
Receipt forward_instruction(const Instruction& sent, const api::AnyCall& request, Read read) {
  sent.call.may_precede_book = !sent.needs_local_commit();
  answer_forwarded_payment(
      sent.call,
      [call = forward_payments(sent.call, request, 1), read,
       wording = RefusalWording(sent)]() -> Result<Receipt> {
        Result<Receipt> receipt = read(*call);
        return receipt ? receipt : wording.reword(receipt.error());
      },
      sent.details);
  return {};
}

Result<Receipt> read_first_receipt(const api::ForwardedCall& call) {
  return api::first_answer(call.answer<api::CompoundCall::Answer>());
}

// A refund that names a position must not be answered with the refund of another payment.
Result<Receipt> send_with_terms(Instruction& sent) {
  Call& call = sent.call;
  const auto checked = check_terms(sent);
  if (!checked) return checked.error();
  if (checked->first_answer) return *checked->first_answer;
  const PaymentTerms& terms = checked->terms;
  static const std::optional<PaymentInfo> none;
  const auto& chosen = sent.position ? terms.original : none;
  if (call.is_forwarded) {
    const auto read = [chosen, book = call.file->share_book()](const api::ForwardedCall& done) {
      auto answer = read_first_receipt(done);
      return chosen ? api::expect_refund_of(*book, *chosen, std::move(answer)) : answer;
    };
    return forward_instruction(sent, api::call_of(book::Compound::of_one(sent.payment, terms)),
                               read);
  }
  // The loop must not wait for the daemon to search again.
  auto answer = call.file->session().submit({sent.payment, terms}, {.timeout = {}});
  return chosen ? api::expect_refund_of(call.file->book(), *chosen, std::move(answer)) : answer;
}

Result<Receipt> send_bare_void(const Instruction& sent) {
  const Payment& payment = sent.payment;
  if (!sent.fences.empty() || sent.wants_balances || payment.code() != 0 ||
      !payment.reference().empty() || payment.user_data() != std::array<uint64_t, 2>{})
    return base::bad_argument(
        "a void without OF takes only the options ACCOUNT, LEVEL and TIMEOUT");
  if (auto current = catch_up(sent.call); !current) return current.error();
  const auto before = sent.call.file->book().hold(sent.payment.id());
  if (!before) return before.error();
  if (!is_of_slot(sent.call, before->account)) return book::hold_missing(sent.payment.id());
  if (auto own = check_account(sent.call, before->account, Right::pay); !own) return own.error();
  const auto receipt_of = [was_open =
                               before->state == HoldState::open](const Result<HoldInfo>& hold) {
    return hold ? Result(Receipt{hold->ended, hold->ended_ms, !was_open}) : hold.error();
  };
  const std::string& user = sent.call.user().name;
  if (!sent.call.is_forwarded)
    return receipt_of(sent.call.file->session().void_hold(sent.payment.id(), {}, user));
  return forward_instruction(
      sent, api::VoidCall{sent.payment.id(), user},
      [receipt_of](const api::ForwardedCall& done) { return receipt_of(done.answer<HoldInfo>()); });
}

Result<Receipt> send(Instruction& sent) {
  if (!sent.is_plain()) return is_bare_void(sent) ? send_bare_void(sent) : send_with_terms(sent);
  if (!sent.call.is_forwarded) return sent.call.file->session().pay(sent.payment);
  return forward_instruction(sent, api::PayCall{{{&sent.payment, 1}}}, [](auto& done) {
    Result<Receipt> receipt = Code::outcome_unknown;
    api::read_payment_answers(done, {&receipt, 1});
    return receipt;
  });
}

// The map may change between the look at it and the commit, which then does nothing.
Result<void> send_in_cluster(Instruction& sent) {
  Call& call = sent.call;
  const bool is_refund_across = sent.kind == PaymentKind::refund && !is_refund_within_group(sent);
  const bool is_across = has_leg_elsewhere(sent);
  const Result<bool> is_older =
      is_refund_across || is_across ? was_answered_before_joining(sent) : Result(false);
  if (!is_older) return is_older.error();
  if (is_refund_across && !*is_older)
    if (auto answered = try_refund_across(sent)) return *answered;
  // An ID from before the book joined is known by this book's handles, also of moved accounts.
  if (!is_across || *is_older) {
    const Result<Receipt> receipt = send(sent);
    const Code code = receipt ? Code{} : receipt.error().code;
    // Only the account's id can tell whether this is the retry of a payment to a missing account.
    if (code == Code::account_missing)
      if (const auto first =
              sharding::find_answer(call.file->core(), sent.payment.id(), order_of(sent).content()))
        return answer_payment(call, *first, sent.details);
    // The slots have changed since the refund was found to stay within the group.
    if (code == Code::slot_moved && sent.kind == PaymentKind::refund && check_route(call))
      return Code::slot_moving;
    if (sent.legs.empty() || (code != Code::slot_moved && code != Code::outcome_unknown))
      return answer_payment(call, receipt, sent.details);
  }
  if (auto own = check_route(call); !own) return own;
  if (sent.kind != PaymentKind::refund)
    if (const auto checked = check_terms(sent); !checked) return checked.error();
  return answer_across(call, order_of(sent), sent.details);
}

// Runs "COMMAND id [ledger] options".
Result<void> run_instruction(Call& call, PaymentKind kind, std::span<const PayOption> options) {
  const size_t first_option = kind == PaymentKind::hold_void ? 2 : 3;
  PaymentId id;
  if (auto parsed = parse_id("payment id", call.words[1], id); !parsed) return parsed;
  if (auto own = call.user().check_payment_id(id); !own) return own;
  Instruction sent(call, id, kind);
  if (first_option > 2) sent.ledger = call.words[2];
  if (auto parsed = parse_options(call.words.subspan(first_option), options, sent); !parsed)
    return parsed;
  if (auto resolved = resolve(sent); !resolved) return resolved;
  if (auto allowed = check_hold_quota(call, {&sent, 1}); !allowed) return allowed;
  Result<void> outcome;
  if (call.slot) {
    const Result<void> sent_in_cluster = send_in_cluster(sent);
    if (!sent_in_cluster) outcome = explain_crossing_capture(sent, sent_in_cluster.error());
  } else {
    const Result<Receipt> receipt = send(sent);
    outcome = answer_payment(call, receipt, sent.details);
  }
  if (!outcome) return RefusalWording(sent).reword(outcome.error());
  return {};
}

constexpr PayOption kOfOption{"of", 1, take_related};
constexpr PayOption kTtlOption{"ttl", 1, take_ttl};
constexpr PayOption kAmountOption{"amount", 1, take_amount};

Result<void> run_pay(Call& call) {
  static constexpr auto kOptions =
      pay_options_and(PayOption{"balancing", 1, take_balancing}, PayOption{"close", 0, take_close});
  return run_instruction(call, PaymentKind::payment, kOptions);
}

Result<void> run_hold(Call& call) {
  static constexpr auto kOptions = pay_options_and(kTtlOption);
  return run_instruction(call, PaymentKind::hold, kOptions);
}

Result<void> run_capture(Call& call) {
  static constexpr auto kOptions =
      pay_options_and(kOfOption, PayOption{"partial", 0, take_partial});
  return run_instruction(call, PaymentKind::capture, kOptions);
}

Result<void> run_change_hold(Call& call) {
  static constexpr auto kOptions =
      options_and(kOfOption, kAmountOption, kTtlOption, kAccountOption<Instruction>);
  return run_instruction(call, PaymentKind::hold_change, kOptions);
}

Result<void> run_refund(Call& call) {
  static constexpr auto kOptions = pay_options_and(
      kOfOption, kAmountOption, kAccountOption<Instruction>, kPositionOption<Instruction>);
  return run_instruction(call, PaymentKind::refund, kOptions);
}

Result<void> run_void(Call& call) {
  static constexpr auto kOptions = options_and(kOfOption, kAccountOption<Instruction>);
  return run_instruction(call, PaymentKind::hold_void, kOptions);
}

// The key is the payer, where the postings begin with its debit.
constexpr Command kPaymentCommands[] = {
    {"casbook.pay", -3, run_pay, kWrites, {4, 4, 1}},
    {"casbook.hold", -3, run_hold, kWrites, {4, 4, 1}},
    {"casbook.capture", -3, run_capture, kWrites, {6, 6, 1}},
    {"casbook.changehold", -3, run_change_hold, kWrites, kOneKey},
    {"casbook.refund", -3, run_refund, kWrites, kOneKey},
    {"casbook.void", -2, run_void, kWrites, kOneKey},
};

}  // namespace

Commands payment_commands() { return kPaymentCommands; }

}  // namespace casbook::gateway
