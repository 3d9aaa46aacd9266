// Changes the table of holds, either within a payment's commit or by a void or an expiry.
//
// LINEARIZATION POINT of each: the claim of its one commit. Capture, change, void and expiry write
// the hold's cell at the version at which they read it open, so one of them wins, and the others
// are judged again. Crash windows: those of any commit, between payment_planned and
// payment_committed.
#pragma once

#include "book/ids/age.h"
#include "book/pay/money_rules.h"

namespace casbook::book {

// A hold to be placed.
struct NewHold {
  const Payment& payment;
  std::chrono::milliseconds ttl;
  uint64_t content;
  int64_t date_ms;
  uint32_t payee_group = 0;  // of a payment across groups
  uint32_t user_tag = 0;
  Amount captured = 0;  // in the group that it comes from; the payment's debit is the rest
};

// Payments to other groups leave an eighth of the table free. Otherwise two full groups would have
// no room for each other's decisions, and would deadlock.
enum class Room { all, of_crossings };

class Holds {
 public:
  Holds(log::LogWriter& writer, const Tables& tables, const Age& age)
      : writer_(writer),
        tables_(tables),
        age_(age),
        table_(writer.store(), tables, &writer.executor()) {}

  const HoldTable& table() const { return table_; }
  bool is_due(const HoldCell& hold) const { return hold.is_due(age_.now_ms()); }
  // Returns the kHoldDue of a hold whose TTL begins now.
  uint64_t due_after(std::chrono::milliseconds ttl) const;

  // Returns whether `set` has given the cell to a key, or has changed its state.
  bool is_taken_in(const commit::WriteSet& set, const HoldCell& cell) const;

  // The next seven functions add to `set` without committing it.
  void put(commit::WriteSet& set, const HoldCell& cell, uint32_t word, uint64_t value) const;
  // Takes a cell for a key that find() did not find from `home`. Write the cell's kHoldInfo before
  // taking another. Errors: book_full.
  Result<HoldCell> take_cell(commit::WriteSet& set, const HoldKey& key, const HoldCell& home,
                             Room room = Room::all);
  void add_open(commit::WriteSet& set, const HoldCell& cell, const NewHold& hold) const;
  // Stores the text of a long ID. Precondition: the hold's kHoldInfo is in the set.
  // Errors: book_full.
  Result<void> add_id_text(commit::WriteSet& set, const PaymentId& id, Room room = Room::all);
  // Writes the amount, the captured sum and the state of `after`. A `ttl` restarts the hold's time.
  void add_update(commit::WriteSet& set, const HoldCell& hold, const HoldCell& after,
                  std::optional<std::chrono::milliseconds> ttl) const;
  void add_end(commit::WriteSet& set, const HoldCell& hold, HoldState state, int64_t date_ms) const;
  // Ends the hold, returns its money, and describes the commit. The cell of a hold that has moved
  // is marked as spent, because the hold may come back.
  void add_return(commit::WriteSet& set, const HoldCell& hold, HoldState state,
                  std::string_view user = {}) const;

  // As Session::void_hold().
  Result<HoldInfo> void_hold(const PaymentId& id, std::string_view user = {}, PayerSlot slot = {});
  // Tries once to void or expire an open hold. Returns false if another commit came first.
  // Errors: those of failure_of(); those of judge_return(); slot_moved, slot_moving.
  Result<bool> try_end(const HoldCell& hold, HoldState state, std::string_view user = {});
  // Tries to expire the account's oldest due hold. Returns false if it has none.
  Result<bool> expire_first_due(uint32_t account);
  // Ends the hold in a cell if it is due at that age, and returns whether this call did.
  // Errors: as try_end().
  Result<bool> expire_if_due(uint32_t cell, int64_t age_ms);
  // A hold that fails judge_return() is skipped. Its error is returned after all others have ended.
  Result<uint64_t> expire_all_due();
  Result<void> forget_refunds(Position before);

 private:
  Result<void> check_return(const HoldCell& hold) const;
  enum class Link { older, newer };
  // Sets one link of a member of an account's ring, and returns what it was.
  uint32_t relink(commit::WriteSet& set, uint32_t account, uint32_t index, Link link,
                  uint32_t to) const;

  log::LogWriter& writer_;
  const Tables& tables_;
  const Age& age_;
  HoldTable table_;
};

}  // namespace casbook::book
