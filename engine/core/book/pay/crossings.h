// A crossing is a payment across groups. Here are its commits; sharding/PROTOCOL.md says who
// makes them when, and why it happens once.
//
//   payer's group   begin    a hold without expiry; the id answers outcome_unknown. CompoundPayer
//   payee's group   decide   a credit from the transit account, or a refusal
//   payer's group   finish   the hold is captured into the transit account, or voided
//
// An attempt is a crossing with the one group that it is sent to. It is known by the position at
// which that group was written into the hold. In the table of holds stand
//
//   the order, beside the hold     key {hash of the id, (another << 2) + part}, 8 words in each:
//                                  payee's kind | bytes << 8 | reference bytes << 16 | user bytes
//                                  << 24; the payee; user data; from part 1 on the reference,
//                                  followed by the user
//   the decision, at the payee's   key {payer's group, attempt}: DecisionWord
//
// LINEARIZATION POINT: the claim of the decision.
// Crash windows: each step is one commit, after which stands cluster_committed.
#pragma once

#include "book/accounts/accounts.h"
#include "book/accounts/slot_check.h"
#include "book/pay/compound.h"
#include "book/pay/holds.h"
#include "book/pay/running_balances.h"

namespace casbook::book {

enum DecisionWord : uint32_t { kDecided = 1, kDecidedAmount, kDecidedLedger };

// What the payee's group is asked.
struct Credit {
  uint64_t attempt = 0;
  ExternalId id, payee;
  std::string ledger;
  uint32_t scale = 0;
  Amount amount = 0;
  uint32_t code = 0;
  std::array<uint64_t, 2> user_data{};
  std::string reference;
  std::string user{};
};

struct Decision {
  // Code{}: credited. slot_moved: this attempt is void; ask `group`. Else a recorded refusal.
  Code code{};
  uint32_t group = 0;
};

// Adds the order of a crossing to the commit that places its hold. Errors: book_full.
Result<void> add_order(Holds& holds, commit::WriteSet& set, const Payment& hold,
                       const AccountId& payee);

class Crossings {
 public:
  Crossings(log::LogWriter& writer, const Tables& tables)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        accounts_(store_, tables),
        ids_(store_, tables),
        holds_(writer, tables, ids_.age()),
        balances_(writer, tables),
        slots_(store_, tables) {}

  // Returns the attempt that a cell of the table of holds has for `group`, if it has one.
  std::optional<Credit> read_credit(uint32_t cell, uint32_t group) const;

  // The next three act on what another group has said. They fail with not_admitted if that peer
  // has been replaced, and their commits guard against its replacement.

  // Ends the attempt, or begins the next. Does nothing where it is over.
  Result<void> finish(const PeerIdentity& target, const Credit& credit, const Decision& decision);

  // Returns the same for each call with one attempt. Errors, after which it is undecided:
  // slot_moving, book_full; payment_too_old: the source has finished it.
  Result<Decision> decide(const PeerIdentity& identity, Credit credit);
  // Lets the decisions below that attempt be forgotten.
  Result<void> settle(const PeerIdentity& source, uint64_t below);

 private:
  struct Order {
    Credit credit;
    std::vector<HoldCell> cells;
  };
  std::optional<Order> read_order(const HoldCell& hold) const;
  Result<void> add_capture(const HoldCell& hold, const Credit& credit);
  Result<void> begin_attempt(const PeerIdentity& identity);
  Result<bool> try_finish(const HoldCell& hold, const Decision& decision);
  Result<Decision> judge_credit(const Credit& credit);
  Result<void> add_decision(uint32_t source, const Credit& credit, const Decision& decision,
                            const HoldCell& home);

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  const Accounts accounts_;
  PaymentIds ids_;
  Holds holds_;
  RunningBalances balances_;
  SlotCheck slots_;
  commit::WriteSet set_;
};

}  // namespace casbook::book
