// A book as it would be after requests that are not sent. It reads the real book, keeps the changes
// to itself, and leaves every judgement to book/pay/request_plan.h and the rules that it names.
#pragma once

#include <deque>

#include "book/pay/refunds.h"
#include "book/pay/request_plan.h"
#include "files/forecast/dry_run_source.h"
#include "files/formats/spool.h"
#include "files/plan/apply_step.h"

namespace casbook::files {

// What a dry run has to remember of payments in order to judge their refunds. It is kept in
// temporary files, so memory does not grow with the number of rows.
// Errors of all calls: io_error.
class DryRunPayments {
 public:
  Result<void> put(const Payment& payment, PaymentKind kind);
  Result<void> put_refusal(const PaymentId& id);
  // Returns the id, outcome, kind and postings of what was put.
  Result<std::optional<PaymentInfo>> find(const PaymentId& id);

  // `original` may also be a payment of the real book.
  Result<void> put_refunded(const PaymentInfo& original, const book::Refunded& sums);
  Result<std::optional<book::Refunded>> find_refunded(const PaymentInfo& original);

 private:
  SpoolMap heads_;     // {executed, kind, number of postings}
  SpoolMap postings_;  // {account << 32 | ledger, side, amount}
  SpoolMap sums_;      // {refunded of one posting}
};

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): the class is final
class DryRunBook final : book::PlanSource {
 public:
  DryRunBook(const Plan& plan, client::CommandBook& book, DryRunSource& source,
             std::span<const AccountOptions> opening);

  // Also finds the accounts that the run would open.
  Result<Account> find_account(const AccountId& id) const;
  // Executes all or none. Precondition: the request is sound, and its ids are new.
  // Errors: the refusal, with Error::payment, posting and recorded; io_error.
  Result<void> execute(const book::Compound& request);
  // Returns the payments of the last execute(), as they were made.
  std::span<const book::PlannedPayment> made() const { return request_plan_.payments(); }
  // Returns false if the hold had ended before.
  Result<bool> void_hold(const PaymentId& id);
  // Returns the hold with that id, or no cell.
  Result<book::HoldCell> find_hold(const PaymentId& id);
  uint64_t read_traits(uint32_t account) { return find_state(account).traits; }

 private:
  bool may_have_refunds() const { return plan_.form.header.has(&OrderText::related_id); }
  book::AccountState& find_state(uint32_t index);
  Result<void> move_money(const book::Compound& request);
  Result<bool> expire_first_due(uint32_t account);
  Result<void> return_hold(const book::HoldCell& hold, HoldState state);
  Result<void> put_hold(const book::HoldCell& hold);
  Result<void> remember(const book::Compound& request);

  Result<book::HoldCell> read_hold(const book::PlannedPayment& step) override;
  uint32_t read_ledger(uint32_t account) override;
  Result<PaymentInfo> read_original(const Refund& refund) override;
  Result<void> read_refunds(book::PlannedRefunds& refunds) override;

  const Plan& plan_;
  client::CommandBook& book_;
  DryRunSource& source_;
  const std::span<const AccountOptions> opening_;
  const int64_t age_ms_;
  std::unordered_map<uint32_t, book::AccountState> accounts_;
  std::unordered_map<uint32_t, std::deque<PaymentId>> due_holds_;  // by account, oldest first
  SpoolMap holds_;                                                 // as make_hold_cell() takes them
  SpoolMap captured_;                                              // of those holds
  book::RequestPlan request_plan_;
  DryRunPayments payments_;
};

}  // namespace casbook::files
