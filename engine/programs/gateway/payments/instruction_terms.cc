#include "gateway/payments/instruction_terms.h"

#include "book/pay/money_rules.h"
#include "crossing/order.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/limits/holdings.h"
#include "gateway/payments/disclosure.h"
#include "gateway/payments/lookups.h"
#include "log/durable.h"

namespace casbook::gateway {

namespace {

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
      return refuse_ledger_of_amount(sent, account->ledger);
  }
  return {};
}

// The payment that this book now has under the original's id may be that of another slot's payer.
std::optional<Result<Receipt>> find_first_refund(const Instruction& sent,
                                                 const PaymentTerms& terms) {
  const sharding::Order order{
      .payment = sent.payment, .relation = book::relation_of(terms), .slot = *sent.call.slot};
  return sharding::find_answer(sent.call.file->core(), sent.payment.id(), order.content());
}

Result<void> check_refund(const Instruction& sent, CheckedTerms& into) {
  Call& call = sent.call;
  if (!book::is_given(sent.related))
    return base::bad_argument("OF: expected the ID of the payment to refund");
  if (auto parsed = parse_own_amount(sent, into.terms); !parsed) return parsed;
  const api::Lookup own(call.file->book().lookup(sent.payment.id()));
  if (own.is_unknown()) return own.error();
  // The permissions for its postings are checked, so a retry needs no search.
  const bool is_retry = !sent.legs.empty() && !call.slot && own.is_found();
  const auto original = sent.position ? find_payment_at(call, sent.related, *sent.position)
                        : is_retry    ? Result<PaymentInfo>(Code::payment_missing)
                                      : find_payment(call, sent.related, Reach::journal);
  // A retry can do without the original, unless the search is unfinished or it names a position.
  if (api::Lookup(original).has_failed() && (!call.file || sent.position)) return original.error();
  const bool is_foreign = original && !may_ask_for_refund(call, *original);
  // A retry gets its first answer, even if another user's payment has the original's ID by now.
  if (is_foreign && own.is_absent())
    return original->record_held
               ? call.user().lacks(Right::pay)
               : base::error_of(Code::overrun, "the record of the payment to refund");
  if (original && original->record_held) {
    const auto allowed = check_original(sent, *original);
    if (!allowed && allowed.error().code == Code::bad_argument)
      into.first_answer = find_first_refund(sent, into.terms);
    if (into.first_answer) return {};
    if (!allowed) return is_foreign ? call.user().lacks(Right::pay) : allowed.error();
    into.terms.original = *original;
  }
  // Without the original there is only the first answer to give again.
  if (!original && own.is_absent()) return original.error();
  return {};
}

// Returns whether this host has a payment for which the ID will stand for ever. A follower then
// need not catch up to refund it, because the leader checks everything else.
bool has_final_payment(const BookFile& file, const PaymentId& id) {
  const commit::Store& store = file.core().store;
  const std::chrono::milliseconds window(store.mapping().geometry().window_ms);
  if (window != kWindowForever && id.value.own_time_ms() < 0) return false;
  const Position durable = log::durable_position(store);
  const auto found = file.book().lookup(id);
  return found && found->executed && found->position <= durable;
}

// The request names no account, so the right `pay` is needed over the hold's.
Result<void> check_change_or_void(Instruction& sent, PaymentTerms& into) {
  Call& call = sent.call;
  if (!book::is_given(sent.related)) return base::bad_argument("OF: expected the ID of the hold");
  if (sent.amount)
    if (auto parsed = parse_own_amount(sent, into); !parsed) return parsed;
  const auto hold = call.file->book().hold(sent.related);
  if (!hold && hold.error().code != Code::hold_missing && hold.error().code != Code::slot_moved)
    return hold.error();
  if (!hold || !is_of_slot(call, hold->account)) {
    // The request may be a retry, which gets its first answer however long ago the hold has ended.
    object_to(sent, book::hold_missing(sent.related));
    return {};
  }
  const auto account = check_account(call, hold->account, Right::pay);
  if (!account) return account.error();
  if (!sent.amount || account->ledger == sent.ledger) return {};
  return base::error_of(Code::ledger_mismatch, "AMOUNT is in ledger " + base::quoted(sent.ledger) +
                                                   ", but the hold is in ledger " +
                                                   base::quoted(account->ledger));
}

// The amount tells the balance of the account on the balanced side, so that account must be the
// user's.
Result<void> check_balancing(Instruction& sent) {
  Call& call = sent.call;
  const Side side = sent.balanced == BalancedSide::debit ? Side::debit : Side::credit;
  const auto leg = std::ranges::find(sent.legs, side, &Instruction::Leg::side);
  if (leg == sent.legs.end()) return {};  // The book refuses that.
  for (const Right right : {Right::pay, sent.closes_account ? Right::manage : Right::pay})
    if (!call.user().has_over_account(right, leg->ledger, leg->account))
      return call.user().lacks(right, leg->account.value.text());
  const auto ledger = find_ledger(call, leg->ledger);
  if (!ledger) return ledger.error();
  const auto earlier = find_payment(call, sent.payment.id(), Reach::amount);
  if (api::Lookup(earlier).is_unknown()) return earlier.error();
  auto details = std::make_shared<ReceiptDetails>(call, sent.payment.id(), sent.wants_balances);
  details->want_amount((*ledger)->scale, earlier);
  sent.details = std::move(details);
  return {};
}

}  // namespace

Result<void> parse_own_amount(const Instruction& sent, PaymentTerms& into) {
  const auto ledger = find_ledger(sent.call, sent.ledger);
  if (!ledger) return ledger.error();
  if (!sent.amount) return {};
  const auto amount = parse_amount(*sent.amount, (*ledger)->scale);
  if (!amount) return amount.error();
  into.amount = *amount;
  return {};
}

Error refuse_ledger_of_amount(const Instruction& sent, const std::string& credited_in) {
  return base::error_of(Code::ledger_mismatch,
                        "AMOUNT is in ledger " + base::quoted(sent.ledger) +
                            ", but the payment credited an account in ledger " +
                            base::quoted(credited_in));
}

Result<CheckedTerms> check_terms(Instruction& sent) {
  const PaymentKind kind = sent.kind;
  CheckedTerms checked{sent.terms()};
  const bool is_refund = kind == PaymentKind::refund;
  const bool is_change = kind == PaymentKind::hold_change;
  if (sent.position && !is_refund) return base::bad_argument("POSITION: expected only in a refund");
  if (sent.amount && !is_refund && !is_change)
    return base::bad_argument("AMOUNT: expected only in a refund or in the change of a hold");
  const bool is_change_or_void = is_change || kind == PaymentKind::hold_void;
  const bool is_balancing = sent.balanced != BalancedSide::none;
  if (!is_refund && !is_change_or_void && !is_balancing) return checked;
  if (is_refund && sent.call.is_forwarded && !sent.position &&
      has_final_payment(*sent.call.file, sent.related)) {
    const Result<void> allowed = check_refund(sent, checked);
    if (!sent.call.file) return allowed.error();  // It is postponed.
    if (allowed && checked.terms.original) return checked;
  }
  Result<void> done = catch_up(sent.call);
  if (done && is_refund) done = check_refund(sent, checked);
  if (done && is_change_or_void) done = check_change_or_void(sent, checked.terms);
  if (done && is_balancing) done = check_balancing(sent);
  if (!done) return done.error();
  return checked;
}

// A retry needs no room, and gets its first answer.
Result<void> check_hold_quota(Call& call, std::span<const Instruction> instructions) {
  if (call.user().quotas.holds == 0) return {};
  const auto first = std::ranges::find(instructions, PaymentKind::hold, &Instruction::kind);
  if (first == instructions.end()) return {};
  const auto count = std::ranges::count(instructions, PaymentKind::hold, &Instruction::kind);
  const auto claimed = claim_room(call, Holding::holds, static_cast<uint32_t>(count));
  const Book& book = call.file->book();
  if (claimed || book.hold(first->payment.id())) return {};
  const api::Lookup earlier(book.lookup(first->payment.id()));
  if (earlier.is_unknown()) return earlier.error();
  if (earlier.is_found()) return {};
  return confirm_over_quota(call, Holding::holds, claimed.error());
}

}  // namespace casbook::gateway
