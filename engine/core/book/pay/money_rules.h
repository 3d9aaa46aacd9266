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

// What a hold or its capture does to one account beside the postings.
struct HeldChange {
  uint32_t account = UINT32_MAX;
  Amount held = 0, released = 0;  // one of them; what is released becomes available
};

// What one payment of a commit does to one account.
struct AccountMove {
  uint32_t account = 0;
  WideAmount step = 0;   // the change of what is available
  WideAmount moved = 0;  // the same, including the commit's earlier payments
  Amount held = 0, released = 0;

  // A capture's debit was judged when the hold was placed, and the rest is the account's own
  // money. So neither limits nor freezing apply to it.
  bool is_bound() const { return released == 0; }
  bool is_credit() const { return is_bound() && step > 0; }
  bool is_debit() const { return is_bound() && step < 0; }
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
  if (move.is_bound() && is_frozen_for(payment, move.account, state.traits))
    return Code::account_frozen;
  const WideAmount after = state.available + move.moved;
  if (!fits_amount(move.step) || !fits_amount(-move.step) || !fits_amount(move.moved) ||
      !fits_amount(after) || !fits_amount(WideAmount{state.held} + move.held))
    return Code::amount_overflow;
  if (move.is_credit() && !fits_amount(after + state.held)) return Code::amount_overflow;
  if (move.is_debit() && after < state.min) return Code::insufficient_available;
  if (move.is_credit() && after > state.max) return Code::ceiling_exceeded;
  return {};
}

// Keeps the invariant for a credit that is added at any version of the account. Adds a bound on
// `held` to `set`, and returns the matching bound on `available`. Each gets half of the space that
// is left, so concurrent holds and credits fail the commit only close to 63 bits.
// Precondition: judge_move() has accepted a credit that makes `available_after` available.
Amount add_held_bound(commit::WriteSet& set, Unit account, Amount available_after, Amount held);

// An account that the payments of one commit move in turn.
struct RunningAccount : AccountState {
  WideAmount moved = 0;  // by the payments so far
  // The range of `available` before the commit in which all these payments keep the limits.
  WideAmount least = INT64_MIN, most = INT64_MAX;
  std::optional<WideAmount> moved_peak{};  // the most that `moved` was after a credit

  // Judges the next payment, and adds it to `moved`.
  Code advance(uint32_t account, const Payment& payment, const HeldChange& hold);
};

// Returns by how much the payment changes what the account has available.
WideAmount step_of(const Payment& payment, uint32_t account, const HeldChange& hold);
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
Verdict judge_in_turn(std::span<const Payment> payments, const HeldChange& hold, Find find) {
  Verdict first;
  for (uint32_t p = 0; p < payments.size() && first.code == Code{}; ++p) {
    for (uint32_t i = 0; i < payments[p].posting_count(); ++i) {
      if (!is_first_of_account(payments[p], i)) continue;
      const uint32_t account = payments[p].postings()[i].account.index;
      const Code code = find(account).advance(account, payments[p], hold);
      if (code != Code{} && (first.code == Code{} || code < first.code)) first = {code, p, i};
    }
  }
  return first;
}

// Checks that the ids of a request, of which at least one is known, were all answered by one
// commit. Errors: payment_conflict, with Error::payment.
Result<void> check_answered_together(std::span<const std::optional<IdAnswer>> answers,
                                     bool is_placed);

// Returns the answer to a retry of an existing hold, whose id may have left the window.
IdAnswer answer_of_hold(const HoldCell& hold);
// A hold that was placed before its book joined keeps a content made of that book's handles. After
// a move that content cannot be compared, so the fields that the hold's cell has decide.
bool is_same_older_hold(const SlotHead& slots, const HoldCell& hold, const Payment& payment,
                        uint64_t placed_content);
// Returns what placing the hold does to its account.
HeldChange change_of_hold(const Payment& hold);
// `hold` is what the table has under `id`, or no cell. The caller expires a due hold first.
// Errors: hold_missing, hold_ended, bad_argument, hold_exceeded.
Result<HeldChange> judge_capture(const HoldCell& hold, const PaymentId& id, const Payment& payment);
// A hold that was voided or has expired may be voided again, which changes nothing.
// Errors: hold_missing, bad_argument, hold_ended.
Result<void> judge_void(const HoldCell& hold, const PaymentId& id);
// Checks that the money of an open hold fits into its account. Only a book that release 0.2 has
// written can fail this. Errors: amount_overflow.
Result<void> judge_return(const HoldCell& hold, Amount available);

Error hold_missing(const PaymentId& id);

}  // namespace casbook::book
