// The rules that decide whether money may move: of accounts, lists, captures and voids. The rules
// of refunds are in refunds.h, and those that need no book are in compound.h.
//
// Nothing here reads or writes a book. Payer, CompoundPayer and `casbook apply --check` each supply
// the state that they have read. Only the short payment path (common_payment.cc) has its own copy,
// which can accept a payment but never refuses one.
//
// Invariant: available plus held of an account fits into 63 bits, so each hold can return its
// money.
#pragma once

#include <functional>
#include <optional>

#include "book/accounts/hold_table.h"
#include "book/accounts/slot_table.h"
#include "book/ids/payment_ids.h"
#include "book/postings.h"

namespace casbook::book {

struct AccountState {
  uint64_t traits = 0;  // 0: there is no such account
  Amount available = 0, held = 0;
  Amount min = INT64_MIN, max = INT64_MAX;  // the limits of `available`
};

// What one payment of a commit does to one account.
struct AccountMove {
  uint32_t account = 0;
  WideAmount step = 0;   // the change of what is available
  WideAmount moved = 0;  // the same, including the commit's earlier payments
  WideAmount held = 0;   // the change of what is held, including those too
  // A capture's debit was judged when the money was held, and what returns from a hold is the
  // account's own money. So neither limits nor freezing apply to them.
  bool is_bound = true;

  bool is_credit() const { return is_bound && step > 0; }
  bool is_debit() const { return is_bound && step < 0; }
};

constexpr bool fits_amount(WideAmount amount) { return amount >= INT64_MIN && amount <= INT64_MAX; }

// Returns the first refusal in order of precedence, or Code{} if the account allows the move.
inline Code judge_move(const AccountState& state, const Payment& payment, const AccountMove& move) {
  if (!(state.traits & kOpened)) return Code::account_missing;
  for (const Posting& posting : postings_of(payment))
    if (posting.account.index == move.account &&
        posting.account.ledger != (state.traits & kLedgerMask))
      return Code::ledger_mismatch;
  if (state.traits & kClosed) return Code::account_closed;
  if (move.is_bound && is_frozen_for(payment, move.account, state.traits))
    return Code::account_frozen;
  const WideAmount after = state.available + move.moved;
  if (!fits_amount(move.step) || !fits_amount(-move.step) || !fits_amount(move.moved) ||
      !fits_amount(after) || !fits_amount(state.held + move.held))
    return Code::amount_overflow;
  if (move.is_credit() && !fits_amount(after + state.held + move.held))
    return Code::amount_overflow;
  if (move.is_debit() && after < state.min) return Code::insufficient_available;
  if (move.is_credit() && after > state.max) return Code::ceiling_exceeded;
  return {};
}

// Keeps the invariant for a credit that is added at any version of the account. Adds a bound on
// `held` to `set`, and returns the matching bound on `available`. Each gets half of the space that
// is left, so concurrent holds and credits fail the commit only close to 63 bits.
// Precondition: judge_move() has accepted a credit that makes `available_after` available.
Amount add_held_bound(commit::WriteSet& set, Unit account, Amount available_after, Amount held);

// One payment of a request, as it is made.
struct PlannedPayment {
  PlannedPayment(const Payment& payment, const PaymentTerms& with) : sent(&payment), terms(&with) {}

  const Payment* sent;
  const PaymentTerms* terms;
  std::optional<Payment> made;  // if the book has chosen its postings or its amount
  HoldEffect hold{};
  uint64_t original_lsn = 0;  // of a refund

  const Payment& payment() const { return made ? *made : *sent; }
  bool is_balancing() const { return terms->balanced != BalancedSide::none; }
  // Returns the index of the posting on the balanced side. Precondition: is_balancing().
  uint32_t balanced_posting() const;
  // Returns by how much the payment changes what the account has available.
  WideAmount step_of(uint32_t account) const;
  // Returns PaymentInfo::asked.
  Amount asked() const;
};

inline WideAmount PlannedPayment::step_of(uint32_t account) const {
  const bool is_captured = terms->kind == PaymentKind::capture && account == hold.account.index;
  return net_of(postings_of(payment()), account) - (is_captured ? hold.held_change : 0);
}

// An account that the payments of one commit move in turn.
struct RunningAccount : AccountState {
  WideAmount moved = 0, held_moved = 0;  // by the payments so far
  // The range of `available` before the commit in which all these payments keep the limits.
  WideAmount least = INT64_MIN, most = INT64_MAX;
  std::optional<WideAmount> moved_peak{};  // the most that `moved` was after a credit
  bool has_hold_step = false;
  bool is_balanced = false;  // an amount follows from exactly the balance that was read
  bool is_closing = false;

  // Judges the next payment, and adds it to `moved`.
  Code move_by(uint32_t account, const PlannedPayment& planned, AccountMove& move);
  // Does that, and narrows the range of `available`.
  Code advance(uint32_t account, const PlannedPayment& planned);
  // Gives a balancing payment of this account its amount.
  void balance(PlannedPayment& planned);
  // Errors: account_not_empty.
  Code close();
};

inline Code RunningAccount::move_by(uint32_t account, const PlannedPayment& planned,
                                    AccountMove& move) {
  const WideAmount step = planned.step_of(account);
  const bool is_of_hold =
      planned.terms->kind != PaymentKind::payment && account == planned.hold.account.index;
  moved += step;
  held_moved += is_of_hold ? planned.hold.held_change : 0;
  has_hold_step |= is_of_hold;
  AccountState state = static_cast<const AccountState&>(*this);
  if (is_closing) state.traits |= kClosed;
  const bool takes_hold = planned.terms->kind == PaymentKind::hold || planned.hold.held_change > 0;
  move = {.account = account,
          .step = step,
          .moved = moved,
          .held = held_moved,
          .is_bound = !is_of_hold || takes_hold};
  return judge_move(state, planned.payment(), move);
}

bool is_first_of_account(const Payment& payment, uint32_t posting);

// Why a payment cannot be made, and for which of its postings. Code{}: it can.
struct Verdict {
  Code code{};
  uint32_t payment = 0, posting = 0;

  // Returns the code that the id of that payment keeps if this verdict is recorded.
  Code answer_of(size_t index) const {
    return code == Code{} || payment == index ? code : Code::linked_refused;
  }
};

// Judges each payment after those before it, up to the first that is refused.
// `find` returns the RunningAccount& of an account's index, the same one each time.
template <class Find>
Verdict judge_in_turn(std::span<PlannedPayment> payments, Find find) {
  Verdict first;
  for (uint32_t p = 0; p < payments.size() && first.code == Code{}; ++p) {
    PlannedPayment& planned = payments[p];
    const auto account_of = [&](uint32_t i) {
      return planned.payment().postings()[i].account.index;
    };
    if (planned.is_balancing()) find(account_of(planned.balanced_posting())).balance(planned);
    for (uint32_t i = 0; i < planned.payment().posting_count(); ++i) {
      if (!is_first_of_account(planned.payment(), i)) continue;
      const Code code = find(account_of(i)).advance(account_of(i), planned);
      if (code != Code{} && (first.code == Code{} || code < first.code)) first = {code, p, i};
    }
    if (first.code != Code{} || !planned.terms->closes_account) continue;
    const uint32_t closed = planned.balanced_posting();
    if (const Code code = find(account_of(closed)).close(); code != Code{})
      first = {code, p, closed};
  }
  return first;
}

// Ends a due hold that could change the verdict or a balancing amount, and returns whether there
// was one. `expire` does that for the index of an account, as Holds::expire_first_due() does.
template <class Expire>
Result<bool> expire_needed_hold(std::span<const PlannedPayment> payments, const Verdict& verdict,
                                Expire expire) {
  for (const PlannedPayment& planned : payments) {
    if (!planned.is_balancing()) continue;
    const bool is_whole = planned.payment().postings()[0].amount == planned.asked();
    if (is_whole && planned.terms->balanced == BalancedSide::debit &&
        !planned.terms->closes_account)
      continue;
    Result<bool> found = expire(planned.sent->postings()[planned.balanced_posting()].account.index);
    if (!found || *found) return found;
  }
  if (verdict.code != Code::insufficient_available) return false;
  return expire(payments[verdict.payment].payment().postings()[verdict.posting].account.index);
}

// Checks that the ids of a request, of which at least one is known, were all answered by one
// commit. Errors: payment_conflict, with Error::payment.
Result<void> check_answered_together(std::span<const std::optional<IdAnswer>> answers,
                                     bool is_placed);

// The content under an ID omits the ledgers, because an executed payment had those of its accounts.
// Fails with payment_conflict if its retry names another. `read_traits` takes the index of a
// posting, and returns 0 if the account is unknown.
Result<void> check_retried_ledgers(const Payment& retry, const IdAnswer& first,
                                   const std::function<uint64_t(uint32_t)>& read_traits);

// Returns the answer to a retry of an existing hold.
IdAnswer answer_of_hold(const HoldCell& hold);
// A hold that was placed before its book joined keeps a content made of that book's handles. After
// a move that content cannot be compared, so the fields that the hold's cell has decide.
bool is_same_older_hold(const SlotHead& slots, const HoldCell& hold, const Payment& payment,
                        uint64_t placed_content);
// `hold` is what the table has under `id`, or no cell. The caller expires a due hold first.
// Errors: hold_missing, hold_ended, bad_argument.
Result<void> expect_open(const HoldCell& hold, const PaymentId& id);
// These two return what the request does to an open hold. Errors: bad_argument, hold_exceeded.
Result<HoldEffect> judge_capture(const HoldCell& hold, const Payment& payment, bool keeps_hold);
Result<HoldEffect> judge_change(const HoldCell& hold, std::optional<Amount> amount);
// Returns what a void or an expiry does to an open hold.
HoldEffect effect_of_return(const HoldCell& hold);
// Returns the one posting of a change, void or expiry.
Posting posting_of(const HoldEffect& effect);
// A hold that was voided or has expired may be voided again, which changes nothing.
// Errors: hold_missing, bad_argument, hold_ended.
Result<void> judge_void(const HoldCell& hold, const PaymentId& id);
// Checks that the money of an open hold fits into its account. Only a hold of a converted book
// can fail this. Errors: amount_overflow.
Result<void> judge_return(const HoldCell& hold, Amount available);

Error hold_missing(const PaymentId& id);

}  // namespace casbook::book
