// A crossing is a payment across groups. Here are its commits after the first; ../PROTOCOL.md says
// who makes them when, and why it happens once.
//
//   payer's group   begin    holds the money; the ID answers outcome_unknown. See order_payer.h
//   payee's group   decide   books its postings against the transit account, or refuses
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
#include "book/pay/refunded_sums.h"
#include "book/pay/running_balances.h"
#include "crossing/order_cells.h"
#include "crossing/transit.h"

namespace casbook::sharding {

enum DecisionWord : uint32_t { kDecided = 1, kDecidedAmount, kDecidedLedger };

struct Decision {
  // Code{}: credited. slot_moved: this attempt is void; ask `group`. Else a recorded refusal.
  Code code{};
  uint32_t group = 0;
  // After a restore, `group` may have credited the payment in a later attempt than the open one.
  uint64_t later_attempt = 0;
};

// How an attempt is decided if it has no decision yet.
enum class DecisionPolicy {
  by_limits,
  refuse,  // for an operator who ends the payment
  credit   // whatever the limits, because the book has lost that credit
};

class Crossings {
 public:
  Crossings(log::LogWriter& writer, const book::Tables& tables)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        accounts_(store_, tables),
        ids_(store_, tables),
        holds_(writer, tables, ids_.age()),
        balances_(writer, tables),
        slots_(store_, tables),
        transits_(writer, tables) {}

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
  Result<void> finish(const book::PeerIdentity& target, const Credit& credit,
                      const Decision& decision);
  // Books the debit of a payment that `target` has credited and this book has lost. Does nothing
  // if the ID has been executed. Errors: account_missing, and those of a new payment ID.
  Result<void> restore_debit(const book::PeerIdentity& target, const Credit& credit);

  // Returns the same for each call with one attempt. Errors, after which it is undecided:
  // slot_moving, book_full; payment_too_old: the source has finished it; for DecisionPolicy::credit
  // also account_missing.
  Result<Decision> decide(const book::PeerIdentity& identity, const Credit& credit,
                          DecisionPolicy policy = DecisionPolicy::by_limits);
  bool has_decided(uint32_t source, uint64_t attempt) const;
  // Lets the decisions below that attempt be forgotten.
  Result<void> settle(const book::PeerIdentity& source, uint64_t below);

 private:
  Result<void> begin_attempt(const book::PeerIdentity& identity);
  // Returns the payment with the transit account in place of the other group's accounts.
  // Errors: account_missing; ledger_missing for a ledger in which only the other group books.
  Result<Payment> resolve(const Credit& credit, std::span<const CreditLine> lines, bool is_target);
  Result<Account> resolve_account(const CreditLine& line, bool is_own);
  // The note points into `lines`.
  static book::CrossingNote make_note(const Credit& credit, std::span<const CreditLine> lines,
                                      uint32_t peer, bool is_target);
  // These two add at any version of an account, whatever its limits. Errors: amount_overflow.
  Result<void> add_funds(uint32_t account, book::WideAmount net, Amount held_change);
  Result<void> add_postings(const Payment& payment, const HoldEffect& hold = {},
                            std::span<const book::HoldCell> legs = {});
  // Returns one group's cells of refunded sums, after its shares are added with that sign.
  Result<std::vector<book::SumsCell>> count_shares(const Payment& refund,
                                                   std::span<const RefundShare> shares,
                                                   bool is_target, Amount sign) const;
  Result<void> add_sums_cells(const Result<std::vector<book::SumsCell>>& cells);

  std::vector<uint64_t> pack_details(const book::HoldCell& hold, const CrossingOrder& order) const;
  book::CrossingNote make_note(const book::HoldCell& hold, const CrossingOrder& order,
                               const Decision& decision) const;
  Result<bool> try_finish(const book::HoldCell& hold, const Decision& decision);
  Result<bool> try_answer(const PaymentId& id, const book::IdAnswer& answer);
  Result<std::vector<book::HoldCell>> find_legs(const book::HoldCell& hold,
                                                const CrossingOrder& order) const;
  Result<void> add_payment(const book::HoldCell& hold, const CrossingOrder& order,
                           std::span<const book::HoldCell> legs, const book::CrossingNote& note);
  void add_captured_state(const book::HoldCell& hold, const HoldEffect& effect, HoldState state);
  Result<void> add_refusal(const book::HoldCell& hold, const CrossingOrder& order, Code code,
                           const book::CrossingNote& note);
  Result<void> add_release(const book::HoldCell& hold, std::string_view user);

  static Error name_lost_payment(Error error, const Credit& credit);
  Result<bool> try_restore_debit(uint32_t target, const Credit& credit);
  Result<bool> try_restore_hold(const PaymentId& id, Account account, const CapturedHold& lost,
                                const book::HoldCell& home);
  HoldEffect add_restored_capture(const book::HoldCell& hold, const Payment& capture, Amount amount,
                                  bool keeps_hold);

  Result<Decision> judge_credit(uint32_t source, const Credit& credit, DecisionPolicy policy);
  Result<Decision> judge_slots(const Credit& credit, std::span<const CreditLine> lines) const;
  Code judge_shares(std::span<const RefundShare> shares, std::span<const book::SumsCell> after);
  Result<Decision> judge_balances(const Payment& payment);
  Result<void> add_decision(uint32_t source, const Credit& credit, const Decision& decision,
                            const book::HoldCell& home);

  log::LogWriter& writer_;
  const commit::Store& store_;
  const book::Tables& tables_;
  const book::Accounts accounts_;
  book::PaymentIds ids_;
  book::Holds holds_;
  book::RunningBalances balances_;
  book::SlotCheck slots_;
  TransitAccounts transits_;
  commit::WriteSet set_;
};

}  // namespace casbook::sharding
