// A crossing is a payment across groups. Here are its commits after the first; ../PROTOCOL.md says
// who makes them when, and why it happens once.
//
//   payer's group   begin    holds the money; the ID answers outcome_unknown. See order_payer.h
//   payee's group   decide   a credit from the transit account, or a refusal
//   payer's group   finish   books the payment against the transit account, or releases the money
//
// An attempt is a crossing with the one group that it is sent to. It is known by the position at
// which that group was written into the hold. The payee's group keeps its decision in the table of
// holds, under the key {payer's group, attempt}.
//
// LINEARIZATION POINT: the claim of the decision.
// Crash windows: each step is one commit, after which stands cluster_committed. Before it finishes
// a refused payment, the payer's group releases each further leg by a commit of its own.
#pragma once

#include "book/accounts/accounts.h"
#include "book/accounts/slot_check.h"
#include "book/pay/running_balances.h"
#include "crossing/order_cells.h"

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
  // Release 0.2 sends none of these four. CrossingNote explains the numbers.
  std::optional<ExternalId> payer{};
  uint64_t content = 0;
  Amount payer_debit = 0;
  std::optional<ExternalId> refunded{};  // the payment that this one refunds
  std::optional<ExternalId> hold{};      // that has the order, unless that is `id`; it is not sent
};

// Returns the credit as a payment between two accounts of this book.
Payment payment_of(const Credit& credit, Account from, Account to);

struct Decision {
  // Code{}: credited. slot_moved: this attempt is void; ask `group`. Else a recorded refusal.
  Code code{};
  uint32_t group = 0;
};

// How an attempt is decided if it has no decision yet.
enum class Ruling {
  by_limits,
  refuse,  // for an operator who ends the payment
  credit   // whatever the limits, because the book has lost that credit
};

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

  struct OpenCredit {
    Credit credit;
    int64_t since_ms = 0;
    uint32_t cells = 0;  // of the table of holds
  };
  // Returns the attempt that a cell of the table of holds has for `group`, if it has one.
  std::optional<OpenCredit> read_credit(uint32_t cell, uint32_t group) const;

  // The rest act on what another group has said. They fail with not_admitted if that peer has been
  // replaced, and their commits guard against its replacement.

  // Ends the attempt, or begins the next. Does nothing where it is over.
  Result<void> finish(const PeerIdentity& target, const Credit& credit, const Decision& decision);
  // Books the payer's half of a payment that `target` has credited and this book has lost. Does
  // nothing if the ID has been executed. Errors: account_missing, and the window's errors.
  Result<void> restore_debit(const PeerIdentity& target, const Credit& credit);

  // Returns the same for each call with one attempt. Errors, after which it is undecided:
  // slot_moving, book_full; payment_too_old: the source has finished it; for Ruling::credit also
  // account_missing.
  Result<Decision> decide(const PeerIdentity& identity, Credit credit,
                          Ruling ruling = Ruling::by_limits);
  // Lets the decisions below that attempt be forgotten.
  Result<void> settle(const PeerIdentity& source, uint64_t below);

 private:
  Result<void> begin_attempt(const PeerIdentity& identity);
  // Returns `note` if the book may record it, and otherwise null.
  Result<const CrossingNote*> admit_note(const CrossingNote& note);
  // Adds `change` at any version of the account. Errors: amount_overflow.
  Result<void> add_available(uint32_t account, WideAmount change);

  Result<bool> try_finish(const HoldCell& hold, const Decision& decision);
  Result<bool> try_answer(const PaymentId& id, const IdAnswer& answer);
  Result<std::vector<HoldCell>> find_legs(const HoldCell& hold, const CrossingOrder& order) const;
  Result<void> add_payment(const HoldCell& hold, const CrossingOrder& order,
                           std::span<const HoldCell> legs, const CrossingNote* note);
  void add_captured_state(const HoldCell& hold, const HoldEffect& effect, HoldState state);
  Result<void> add_refusal(const HoldCell& hold, const CrossingOrder& order, Code code,
                           const CrossingNote* note);
  Result<void> add_release(const HoldCell& hold, std::string_view user);
  Result<void> take_back_sums(const CrossingOrder& order);

  Result<Decision> judge_credit(const Credit& credit, Ruling ruling, const CrossingNote* note);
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
