// Does the book hold what payers were told, each payment once? Two independent ways: every payment
// is looked up by its id, and every balance has to be what the executed payments come to.
#pragma once

#include "workload/answer.h"
#include "workload/balances.h"

namespace casbook::workload {

struct Reconciliation {
  uint64_t executed = 0, in_book = 0;  // payments, by what payers were told and what the book says
  // Told, and not in the book; there with another answer, or elsewhere in the log; refused as
  // stale, and there; accounts that have something else than their payments come to.
  uint64_t missing = 0, different = 0, stale_in_book = 0, wrong_balances = 0;
  std::vector<std::string> problems;  // in words, the first of them

  uint64_t wrong() const { return missing + different + stale_in_book + wrong_balances; }
};

// While nobody writes to the book, which must outlive it.
class Reconciler {
 public:
  explicit Reconciler(const Book& book) : book_(book) {}

  // Where nothing was told, the book says what became of it.
  void take(const Payment& payment, Answer told);
  // After all payments: of the whole book, or of an account all of whose payments were taken.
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
