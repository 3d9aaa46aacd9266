// Writes to slots that this book does not serve: it stores arriving slots and empties departed
// ones. Money moves from and to the transit account in payments with the ID casbook:slot-move,
// which ignore the accounts' limits.
//
// Each commit guards the head of the table of slots, so a late commit of a move that has ended
// changes nothing. After a crash between any two commits, the whole operation can be repeated.
#pragma once

#include "book/accounts/slot_check.h"
#include "book/pay/holds.h"
#include "slots/slot_contents.h"

namespace casbook::sharding {

class SlotStore {
 public:
  SlotStore(log::LogWriter& writer, const book::Tables& tables, const book::Move& move)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        move_(move),
        accounts_(store_, tables),
        ids_(store_, tables),
        holds_(writer, tables, ids_.age()),
        slots_(store_, tables) {}

  // Writes all but the leases and the date floor. Errors: undone if the move has ended; book_full
  // or payment_window_full; ledger_exists or account_exists if a name collides.
  Result<void> write(const SlotContents& contents);
  // Adds the IDs that the book lacks, or that it has only refused. Of several entries for one ID,
  // the first payment counts. Errors: those of write(); undone unless the book awaits IDs.
  Result<void> add_left_ids(std::span<const MovedId> ids);
  // Ends the holds of the accounts in these slots, and moves their money to the transit account.
  Result<void> empty(const SlotSet& slots);
  // Removes the payment IDs, ended holds and refunded sums that a withdrawn move has left behind.
  // Precondition: `slots` is not empty.
  Result<void> discard_copy(const SlotSet& slots);

 private:
  // Calls `plan` until it says that nothing is left to do, and commits what it has put into set_.
  enum class Planned { nothing, last, more };
  Result<void> converge(uint32_t slot, const std::function<Result<Planned>()>& plan);
  Result<void> write_account(const MovedAccount& moved);
  Planned plan_terms(Account account, const MovedAccount& moved);
  Result<Planned> plan_money(Account account, book::WideAmount total);
  Result<Planned> plan_hold(const MovedHold& moved);
  Result<Planned> plan_open_hold(Account account, const book::HoldCell& cell,
                                 const MovedHold& moved);
  Result<Planned> plan_changed_hold(Account account, const book::HoldCell& cell,
                                    const MovedHold& moved);
  // Moves money between what the account has available and what it has held.
  Result<void> plan_held(Account account, Amount change);
  Result<Planned> plan_return(const book::HoldCell& hold);
  Result<Planned> plan_id(const MovedId& moved);
  Result<Planned> plan_refunds(const MovedSums& moved);
  Planned plan_discarding_ids(uint64_t bucket, const SlotSet& slots);
  bool is_copied_cell(const book::HoldCell& cell, const SlotSet& slots) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const book::Tables& tables_;
  const book::Move move_;
  const book::Accounts accounts_;
  book::PaymentIds ids_;
  book::Holds holds_;
  book::SlotCheck slots_;
  commit::WriteSet set_;
};

// Stores each account's slot and ID hash in its traits, when the book joins a sharded deployment.
Result<void> name_accounts(log::LogWriter& writer, const book::Tables& tables);

}  // namespace casbook::sharding
