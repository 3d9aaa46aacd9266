// A book as it would be after requests that are not sent. It reads the real book, keeps the changes
// to itself, and leaves every judgement to book/pay/money_rules.h, refunds.h and compound.h.
#pragma once

#include <deque>

#include "cli/apply/dry_payments.h"
#include "cli/apply/dry_source.h"

namespace casbook::cli {

class DryBook {
 public:
  DryBook(const Plan& plan, BookClient& book, DrySource& source,
          std::span<const AccountOptions> opening);

  // Also those that would be opened.
  Result<Account> find_account(const AccountId& id) const;
  // Executes all or none. Precondition: the request is sound, and its ids are new.
  // Errors: the refusal, with Error::payment, posting and recorded; io_error.
  Result<void> execute(const book::Compound& request);
  // Returns false if the hold had ended before.
  Result<bool> void_hold(const PaymentId& id);
  // Returns the hold with that id, or no cell.
  Result<book::HoldCell> find_hold(const PaymentId& id);

 private:
  // What a request does beside its postings.
  struct Effects {
    std::vector<Payment> payments;  // as they are made: a refund has its postings
    book::HeldChange held{};
    book::HoldCell captured{};
    PaymentInfo original{};
    book::Refunded refunded{};  // including this refund
  };

  bool may_have_refunds() const { return plan_.form.header.has(&OrderText::related_id); }
  book::AccountState& find_state(uint32_t index);
  Result<void> plan_capture(const book::Compound& request, Effects& effects);
  Result<void> plan_refund(const book::Compound& request, Effects& effects);
  Result<PaymentInfo> find_original(const Refund& refund);
  Result<book::Refunded> find_refunded(const PaymentInfo& original);
  Result<void> move_money(const book::Compound& request, const Effects& effects);
  Result<bool> expire_first_due(uint32_t account);
  Result<void> return_hold(const book::HoldCell& hold, HoldState state);
  Result<void> put_hold(const book::HoldCell& hold, HoldState state);
  Result<void> remember(const book::Compound& request, const Effects& effects);

  const Plan& plan_;
  BookClient& book_;
  DrySource& source_;
  const std::span<const AccountOptions> opening_;
  const int64_t age_ms_;
  std::unordered_map<uint32_t, book::AccountState> accounts_;
  std::unordered_map<uint32_t, std::deque<PaymentId>> due_holds_;  // by account, oldest first
  SpoolMap holds_;
  DryPayments payments_;
};

}  // namespace casbook::cli
