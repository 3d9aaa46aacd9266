// What a dry run has to remember of payments in order to judge their refunds. It is kept in
// temporary files, so memory does not grow with the number of rows.
#pragma once

#include "book/pay/refunds.h"
#include "files/formats/spool.h"
#include "files/plan/apply_step.h"

namespace casbook::files {

// Errors of all calls: io_error.
class DryPayments {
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

}  // namespace casbook::files
