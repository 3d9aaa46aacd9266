// Carries over payments, holds, their steps, refunds and refusals.
#pragma once

#include <set>

#include "book/pay/compound.h"
#include "maintenance/carry/carried_accounts.h"
#include "maintenance/carry/carried_files.h"

namespace casbook::carry {

class CarriedPayments {
 public:
  CarriedPayments(CarryTarget& target, CarriedAccounts& accounts, CarriedFiles& files)
      : target_(target), accounts_(accounts), files_(files) {}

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
  // Returns why a request must not be sent, or null.
  Result<const char*> find_obstacle(const PaymentId& id, std::optional<Position> run);
  Result<std::optional<PaymentInfo>> find_answer(const PaymentId& id) const;
  Result<bool> is_paid(const PaymentId& id) const;
  Result<void> report_refusal(std::span<const PaymentInfo> payments, const Error& refusal);
  void report(const PaymentInfo& payment, const std::string& now);

  CarryTarget& target_;
  CarriedAccounts& accounts_;
  CarriedFiles& files_;
  // The book has paid the orders that these repeat, whose refusals this run has met.
  std::set<std::string> needless_retries_;
};

}  // namespace casbook::carry
