// Checks that the book has each acknowledged payment exactly once. It looks up every payment by its
// ID, and independently compares every balance with the sum of the executed payments.
#pragma once

#include "workload/answer.h"
#include "workload/balances.h"

namespace casbook::workload {

struct Reconciliation {
  uint64_t executed = 0, in_book = 0;  // executed payments according to the payers and to the book
  // These count acknowledged payments that the book lacks, payments with another result or
  // position, payments that are present although refused as stale, and wrong balances.
  uint64_t missing = 0, different = 0, stale_in_book = 0, wrong_balances = 0;
  std::vector<std::string> problems;  // descriptions of the first few

  uint64_t wrong() const { return missing + different + stale_in_book + wrong_balances; }
};

// The book must outlive the reconciler, and must not change while it is checked.
class Reconciler {
 public:
  explicit Reconciler(const Book& book) : book_(book) {}

  // Checks one payment. If the payer got no answer, the book's result is accepted.
  void take(const Payment& payment, Answer told);
  // Call these after take() has seen all payments of the book, or of the account.
  void check_balances();
  void check_balance(Account account);

  const Reconciliation& result() const { return result_; }

 private:
  void note(uint64_t& count, const std::string& problem);

  const Book& book_;
  Balances balances_;
  Reconciliation result_;
};

}  // namespace casbook::workload
