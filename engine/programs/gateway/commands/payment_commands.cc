// CASBOOK.PAY, .HOLD, .CAPTURE, .REFUND and .VOID.
//
// The right `pay` is needed over each account that money is taken from.
#include "api/payment_uses.h"
#include "book/postings.h"
#include "gateway/commands/disclosure.h"
#include "gateway/commands/forwarding.h"
#include "gateway/commands/holdings.h"
#include "gateway/commands/instruction.h"
#include "gateway/commands/lookups.h"
#include "gateway/commands/options.h"
#include "gateway/commands/receipts.h"
#include "gateway/commands/routing.h"

namespace casbook::gateway {

namespace {

Result<void> take_ttl(Instruction& into, Words values) {
  return parse_ttl(values[0], kHoldForever, into.ttl);
}

Result<void> take_related(Instruction& into, Words values) {
  return parse_id("OF", values[0], into.related);
}

Result<void> take_amount(Instruction& into, Words values) {
  into.amount = values[0];
  return {};
}

using PayOption = Option<Instruction>;

template <class... More>
constexpr auto pay_options_and(More... more) {
  return std::array{PayOption{"debit", 2, take_debit, true},
                    PayOption{"credit", 2, take_credit, true},
                    PayOption{"ledger", 1, take_ledger, true},
                    PayOption{"guard", 2, take_guard, true},
                    PayOption{"counter", 2, take_counter, true},
                    PayOption{"code", 1, take_code},
                    PayOption{"reference", 1, take_reference},
                    PayOption{"userdata", 2, take_user_data},
                    kBalancesOption<Instruction>,
                    kLevelOption<Instruction>,
                    kTimeoutOption<Instruction>,
                    more...};
}

// Returns whether the request's id got its answer before this book joined a sharded deployment.
bool was_answered_before_joining(const Instruction& sent, PaymentKind kind) {
  const Book& book = sent.call.file->book();
  const uint64_t joined = book::SlotTable(sent.call.file->core().store).head().placed;
  if (kind == PaymentKind::hold_void) {
    const auto hold = book.hold(sent.payment.id());
    return hold && hold->state != HoldState::open && hold->ended.value <= joined;
  }
  const auto first = book.lookup(sent.payment.id());
  return first && first->position.value != 0 && first->position.value <= joined;
}

// A retry needs no room, and gets its first answer.
Result<void> check_hold_quota(const Instruction& sent) {
  Call& call = sent.call;
  if (call.user().quotas.holds == 0) return {};
  const auto claimed = claim_room(call, Holding::holds, 1);
  const Book& book = call.file->book();
  if (claimed || book.lookup(sent.payment.id()) || book.hold(sent.payment.id())) return {};
  return confirm_over_quota(call, Holding::holds, claimed.error());
}

Result<void> resolve(Instruction& sent, PaymentKind kind) {
  Call& call = sent.call;
  if (!call.user().has(Right::pay)) return call.user().lacks(Right::pay);
  const auto debit = std::ranges::find(sent.legs, Side::debit, &Instruction::Leg::side);
  auto routed = route_by(call, debit != sent.legs.end() ? debit->account : sent.account);
  if (auto entered = call.enter_to_change(Effect::pays); !entered) return entered;
  // These two read the book before they are sent.
  if (kind == PaymentKind::refund || kind == PaymentKind::hold_void)
    if (auto current = catch_up(call); !current) return current;
  if (!routed && !was_answered_before_joining(sent, kind)) return routed;
  if (!routed) sent.objection = routed.error();
  return complete_payment(sent);
}

bool has_leg_elsewhere(const Instruction& sent) {
  const book::SlotTable table(sent.call.file->core().store);
  return std::ranges::any_of(sent.legs, [&, own = table.head().group](const Instruction::Leg& leg) {
    return table.state(slot_of(leg.account)).group != own;
  });
}

sharding::Order order_of(const Instruction& sent, PaymentKind kind) {
  sharding::Order order{sent.payment, {}, {kind, sent.related, sent.ttl.count()}};
  std::ranges::transform(sent.legs, order.accounts.begin(), &Instruction::Leg::account);
  return order;
}

// The map may change between the look at it and the commit, which then does nothing.
template <class Send>
Result<void> send_in_cluster(const Instruction& sent, PaymentKind kind, Send send) {
  Call& call = sent.call;
  if (!has_leg_elsewhere(sent)) {
    const Result<Receipt> receipt = send(call.file->session(), sent);
    const Code code = receipt ? Code{} : receipt.error().code;
    if (code == Code::slot_moved && sent.legs.empty() && check_route(call))
      return base::bad_argument(
          "the accounts of the original payment are no longer in one group, so it cannot be "
          "refunded. Return the money with CASBOOK.PAY");
    // Only the account's id can tell whether this is the retry of a payment to a missing account.
    if (code == Code::account_missing)
      if (const auto first = sharding::find_answer(call.file->core(), sent.payment.id(),
                                                   order_of(sent, kind).content()))
        return answer_payment(call, *first, sent.balances);
    if (sent.legs.empty() || (code != Code::slot_moved && code != Code::outcome_unknown))
      return answer_payment(call, receipt, sent.balances);
  }
  if (auto own = check_route(call); !own) return own;
  return answer_across(call, order_of(sent, kind), sent.balances);
}

// Forwards the request. The receipt that it returns is a placeholder, which the late answer
// replaces. `read` makes the real one of the call when that is done.
template <class Read>
Receipt forward_instruction(const Instruction& sent, PaymentKind kind, const api::AnyCall& request,
                            Read read) {
  answer_forwarded_payment(
      sent.call,
      [call = forward_payments(sent.call, request, 1), read,
       wording = RefusalWording(sent, kind)]() -> Result<Receipt> {
        Result<Receipt> receipt = read(*call);
        return receipt ? receipt : wording.reword(receipt.error());
      },
      sent.balances);
  return {};
}

Result<Receipt> read_first_receipt(const api::ForwardedCall& call) {
  return api::first_answer(call.answer<api::CompoundCall::Answer>());
}

api::CompoundCall compound_of(const Instruction& sent, PaymentKind kind) {
  return {{{&sent.payment, 1}}, {PaymentTerms{kind, sent.related, sent.ttl}}};
}

// Runs "COMMAND id [ledger] options".
template <class Send>
Result<void> run_instruction(Call& call, PaymentKind kind, std::span<const PayOption> options,
                             Send send) {
  const size_t first_option = kind == PaymentKind::hold_void ? 2 : 3;
  PaymentId id;
  if (auto parsed = parse_id("payment id", call.words[1], id); !parsed) return parsed;
  if (auto own = call.user().check_payment_id(id); !own) return own;
  Instruction sent(call, id);
  if (first_option > 2) sent.ledger = call.words[2];
  if (auto parsed = parse_options(call.words.subspan(first_option), options, sent); !parsed)
    return parsed;
  if (auto resolved = resolve(sent, kind); !resolved) return resolved;
  if (kind == PaymentKind::hold)
    if (auto allowed = check_hold_quota(sent); !allowed) return allowed;
  auto outcome = call.slot ? send_in_cluster(sent, kind, send)
                           : answer_payment(call, send(call.file->session(), sent), sent.balances);
  if (!outcome) return RefusalWording(sent, kind).reword(outcome.error());
  return {};
}

// A refund without postings takes money from the accounts that the original credited, and its
// AMOUNT has the decimals of the ledger that the request names.
Result<void> check_original(const Instruction& sent, const PaymentInfo& original) {
  if (!sent.legs.empty()) return {};
  const auto is_debited = [&](const Posting& posting) {
    return posting.side == Side::credit && is_of_slot(sent.call, posting.account);
  };
  if (sent.call.slot && std::ranges::none_of(book::postings_of(original), is_debited))
    return base::bad_argument("ACCOUNT: expected an account that payment " +
                              base::quoted(sent.related.value.text()) + " credited in this group");
  for (const Posting& posting : book::postings_of(original)) {
    if (posting.side != Side::credit) continue;
    const auto account = check_account(sent.call, posting.account, Right::pay);
    if (!account) return account.error();
    if (sent.amount && account->ledger != sent.ledger)
      return base::error_of(Code::ledger_mismatch,
                            "AMOUNT is in ledger " + base::quoted(sent.ledger) +
                                ", but the payment credited an account in ledger " +
                                base::quoted(account->ledger));
  }
  return {};
}

// The payment that this book now has under the original's id may be that of another slot's payer.
std::optional<Result<Receipt>> find_first_refund(const Instruction& sent, const Refund& refund) {
  const sharding::Order order{
      sent.payment, {}, {PaymentKind::refund, refund.of, refund.amount.value_or(0)}};
  const uint64_t hash = order.content() & book::kContentHashMask;
  const uint64_t slot = uint64_t{*sent.call.slot} << book::kContentSlotShift;
  return sharding::find_answer(sent.call.file->core(), sent.payment.id(), slot | hash);
}

Result<Receipt> send_refund(Session& session, const Instruction& sent) {
  Call& call = sent.call;
  Refund refund{.of = sent.related};
  if (refund.of == PaymentId{})
    return base::bad_argument("OF: expected the ID of the payment to refund");
  const auto ledger = find_ledger(call, sent.ledger);
  if (!ledger) return ledger.error();
  if (sent.amount) {
    const auto amount = parse_amount(*sent.amount, (*ledger)->scale);
    if (!amount) return amount.error();
    refund.amount = *amount;
  }
  // The permissions for its postings are checked, so a retry needs no search.
  const bool is_retry =
      !sent.legs.empty() && !call.slot && call.file->book().lookup(sent.payment.id());
  const auto original = sent.position ? find_payment_at(call, refund.of, *sent.position)
                        : is_retry    ? Result<PaymentInfo>(Code::payment_missing)
                                      : find_payment(call, refund.of, Reach::journal);
  if (!original && original.error().code != Code::payment_missing &&
      original.error().code != Code::past_missing)
    return original.error();
  const bool is_foreign = original && !may_ask_for_refund(call, *original);
  // A retry gets its first answer, even if another user's payment has the original's ID by now.
  if (is_foreign && !call.file->book().lookup(sent.payment.id()))
    return original->record_held
               ? call.user().lacks(Right::pay)
               : base::error_of(Code::overrun, "the record of the payment to refund");
  if (original && original->record_held) {
    const auto allowed = check_original(sent, *original);
    if (!allowed && allowed.error().code == Code::bad_argument)
      if (const auto first = find_first_refund(sent, refund)) return *first;
    if (!allowed) return is_foreign ? call.user().lacks(Right::pay) : allowed.error();
    refund.original = *original;
  }
  // Without the original there is only the first answer to give again.
  if (!original && !call.file->book().lookup(sent.payment.id())) return original.error();
  if (call.is_forwarded) {
    api::CompoundCall request = compound_of(sent, PaymentKind::refund);
    request.terms[0] = PaymentRequest::refund(refund, sent.payment).terms;
    const auto chosen = sent.position ? refund.original : std::nullopt;
    return forward_instruction(
        sent, PaymentKind::refund, request, [chosen, book = call.file->share_book()](auto& done) {
          auto answer = read_first_receipt(done);
          return chosen ? api::expect_refund_of(*book, *chosen, std::move(answer)) : answer;
        });
  }
  // The loop must not wait for the daemon to search again.
  auto answer = session.refund(refund, sent.payment, {.timeout = {}});
  if (!sent.position || !refund.original) return answer;
  return api::expect_refund_of(call.file->book(), *refund.original, std::move(answer));
}

Result<Receipt> send_void(Session& session, const Instruction& sent) {
  const auto before = sent.call.file->book().hold(sent.payment.id());
  if (!before) return before.error();
  if (!is_of_slot(sent.call, before->account)) return book::hold_missing(sent.payment.id());
  if (auto own = check_account(sent.call, before->account, Right::pay); !own) return own.error();
  const auto receipt_of = [was_open =
                               before->state == HoldState::open](const Result<HoldInfo>& hold) {
    return hold ? Result(Receipt{hold->ended, hold->ended_ms, !was_open}) : hold.error();
  };
  const std::string& user = sent.call.user().name;
  if (!sent.call.is_forwarded) return receipt_of(session.void_hold(sent.payment.id(), {}, user));
  return forward_instruction(
      sent, PaymentKind::hold_void, api::VoidCall{sent.payment.id(), user},
      [receipt_of](const api::ForwardedCall& done) { return receipt_of(done.answer<HoldInfo>()); });
}

Result<Receipt> send_payment(Session& session, const Instruction& sent) {
  if (!sent.call.is_forwarded) return session.pay(sent.payment);
  return forward_instruction(sent, PaymentKind::payment, api::PayCall{{{&sent.payment, 1}}},
                             [](auto& done) {
                               Result<Receipt> receipt = Code::outcome_unknown;
                               api::read_payment_answers(done, {&receipt, 1});
                               return receipt;
                             });
}

Result<Receipt> send_hold(Session& session, const Instruction& sent) {
  if (!sent.call.is_forwarded) return session.hold(sent.payment, sent.ttl);
  return forward_instruction(sent, PaymentKind::hold, compound_of(sent, PaymentKind::hold),
                             read_first_receipt);
}

Result<Receipt> send_capture(Session& session, const Instruction& sent) {
  if (!sent.call.is_forwarded) return session.capture(sent.related, sent.payment);
  return forward_instruction(sent, PaymentKind::capture, compound_of(sent, PaymentKind::capture),
                             read_first_receipt);
}

constexpr PayOption kOfOption{"of", 1, take_related};

Result<void> run_pay(Call& call) {
  static constexpr auto kOptions = pay_options_and();
  return run_instruction(call, PaymentKind::payment, kOptions, send_payment);
}

Result<void> run_hold(Call& call) {
  static constexpr auto kOptions = pay_options_and(PayOption{"ttl", 1, take_ttl});
  return run_instruction(call, PaymentKind::hold, kOptions, send_hold);
}

Result<void> run_capture(Call& call) {
  static constexpr auto kOptions = pay_options_and(kOfOption);
  return run_instruction(call, PaymentKind::capture, kOptions, send_capture);
}

Result<void> run_refund(Call& call) {
  static constexpr auto kOptions =
      pay_options_and(kOfOption, PayOption{"amount", 1, take_amount}, kAccountOption<Instruction>,
                      kPositionOption<Instruction>);
  return run_instruction(call, PaymentKind::refund, kOptions, send_refund);
}

Result<void> run_void(Call& call) {
  static constexpr PayOption kOptions[] = {kLevelOption<Instruction>, kTimeoutOption<Instruction>,
                                           kAccountOption<Instruction>};
  return run_instruction(call, PaymentKind::hold_void, kOptions, send_void);
}

// The key is the payer, where the postings begin with its debit.
constexpr Command kPaymentCommands[] = {
    {"casbook.pay", -3, run_pay, kWrites, {4, 4, 1}},
    {"casbook.hold", -3, run_hold, kWrites, {4, 4, 1}},
    {"casbook.capture", -3, run_capture, kWrites, {6, 6, 1}},
    {"casbook.refund", -3, run_refund, kWrites, kOneKey},
    {"casbook.void", -2, run_void, kWrites, kOneKey},
};

}  // namespace

Commands payment_commands() { return kPaymentCommands; }

}  // namespace casbook::gateway
