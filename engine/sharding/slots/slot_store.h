// Writes to the accounts of slots that this book does not serve: stores those that arrive, and
// empties those that have left. Money comes from the transit account and goes to it, by payments
// with the id casbook:slot-move. No limit binds.
//
// Each commit guards the head of the table of slots, as read with the move that it belongs to: a
// late one of a move that is over changes nothing. Crash windows: between any two commits; all of
// it may be done again.
#pragma once

#include "book/accounts/slot_check.h"
#include "book/pay/holds.h"
#include "slots/slot_contents.h"

namespace casbook::book {

class SlotStore {
 public:
  SlotStore(log::LogWriter& writer, const Tables& tables, const Move& move)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        move_(move),
        accounts_(store_, tables),
        ids_(store_, tables),
        holds_(writer, tables, ids_.age()),
        slots_(store_, tables) {}

  // Writes all but leases and date. Errors: undone: the move is over; book_full,
  // payment_window_full; ledger_exists, account_exists, payment_conflict: this book has another.
  Result<void> write(const SlotContents& contents);
  // Ends the holds of the accounts in these slots, and takes their money.
  Result<void> empty(const SlotSet& slots);
  // Removes the payment IDs, ended holds and refunded sums of these slots, of which a move that was
  // withdrawn has left a copy. Precondition: there is a slot.
  Result<void> discard_copy(const SlotSet& slots);

 private:
  // Calls `plan` until it says that nothing is left to do, and commits what it has put into set_.
  enum class Planned { nothing, last, more };
  Result<void> converge(uint32_t slot, const std::function<Result<Planned>()>& plan);
  Result<void> write_account(const MovedAccount& moved);
  Planned plan_terms(Account account, const MovedAccount& moved);
  Result<Planned> plan_money(Account account, WideAmount total);
  Result<Planned> plan_hold(const MovedHold& moved);
  Result<Planned> plan_open_hold(Account account, const HoldCell& cell, const MovedHold& moved);
  Result<Planned> plan_changed_hold(Account account, const HoldCell& cell, const MovedHold& moved);
  // Moves money between what the account has available and what it has held.
  Result<void> plan_held(Account account, Amount change);
  Result<Planned> plan_return(const HoldCell& hold);
  Result<Planned> plan_id(const MovedId& moved);
  Result<Planned> plan_refunds(const MovedSums& moved);
  Planned plan_discarding_ids(uint64_t bucket, const SlotSet& slots);
  bool is_copied_cell(const HoldCell& cell, const SlotSet& slots) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  const Move move_;
  const Accounts accounts_;
  PaymentIds ids_;
  Holds holds_;
  SlotCheck slots_;
  commit::WriteSet set_;
};

// Gives each account of a book that is joining a cluster its name.
Result<void> name_accounts(log::LogWriter& writer, const Tables& tables);

}  // namespace casbook::book
