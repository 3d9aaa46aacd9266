// Carries over payments, holds, their steps, refunds and refusals.
#pragma once

#include <set>

#include "maintenance/carry/carried_accounts.h"

namespace casbook::daemon {

class CarriedPayments {
 public:
  CarriedPayments(CarryTarget& target, CarriedAccounts& accounts)
      : target_(target), accounts_(accounts) {}

  // Precondition: the record's changes name the cells that the book has now.
  Result<void> carry(const log::Record& record);

 private:
  // The requests of one record.
  struct Requests {
    std::vector<Payment> sent;
    std::vector<Payment> booked;  // with the postings that the book gave them
    std::vector<PaymentTerms> terms;
    bool is_list = false;

    book::Compound compound() const { return {sent, terms, is_list}; }
  };

  Result<Payment> translate(const Payment& payment);
  Result<Requests> rebuild(const log::Record& record, std::span<const PaymentInfo> payments);
  Result<void> send(const Requests& requests, std::span<const PaymentInfo> payments);
  Result<void> refuse_again(const Requests& requests, std::span<const PaymentInfo> payments);
  Result<void> end_hold(const PaymentInfo& step);
  Result<bool> is_paid(const PaymentId& id) const;
  Result<void> report_refusal(std::span<const PaymentInfo> payments, const Error& refusal);
  void report(const PaymentInfo& payment, const std::string& now);

  CarryTarget& target_;
  CarriedAccounts& accounts_;
  // These are canonical texts.
  std::set<std::string> placed_holds_;      // that this run has placed
  std::set<std::string> needless_retries_;  // The book has paid the orders that they repeat.
};

}  // namespace casbook::daemon
