// Compares an import with the book, and opens and changes its accounts.
//
// The calls are made in this order, and the stages are paid before finish_accounts(). An import
// that is interrupted anywhere leaves accounts with their interim or their final limits, and some
// steps paid. The next run accepts exactly that.
#pragma once

#include "files/import/import_plan.h"

namespace casbook::files {

class ImportRun {
 public:
  explicit ImportRun(ImportPlan& plan) : plan_(plan), accounts_(plan.file.accounts) {}

  // Changes nothing. Returns how many accounts are new. Errors: bad_argument if an account or a
  // payment ID of the book contradicts the import.
  Result<uint64_t> compare(service::LedgerService& book);
  uint64_t count_unpaid_steps() const { return unpaid_steps_; }
  Result<void> open_accounts(service::LedgerService& book);
  // Gives the accounts their limits and states, and warns of a state that it leaves.
  // `confirm_turn` must fail if another import may have run since compare().
  Result<void> finish_accounts(service::LedgerService& book,
                               const std::function<Result<void>()>& confirm_turn);
  // Returns how many accounts have another balance than in the file. Errors: undone if the book
  // lacks a part of the import.
  Result<uint64_t> verify(service::LedgerService& book);

 private:
  struct Progress {
    bool exists = false;
    bool has_final_limits = false;
    bool has_final_state = false;
    bool has_final_balance = false;
    bool is_blocked = false;  // closed or frozen
    bool has_money = false;
    bool has_paid_step = false;
    bool has_unpaid_step = false;
    Sum expected = 0;  // the balance once the unpaid steps are paid
  };

  Result<void> read_accounts(service::LedgerService& book);
  Result<void> take_account(size_t place, const service::AccountReading& reading);
  Result<void> compare_stage(service::LedgerService& book, size_t stage, bool has_begun);
  Result<void> expect_right_outcome(size_t place) const;
  Result<void> expect_no_other_openings(service::LedgerService& book) const;

  ImportPlan& plan_;
  const std::vector<ImportedAccount>& accounts_;
  uint64_t unpaid_steps_ = 0;
  std::vector<Progress> progress_;  // for each account
};

}  // namespace casbook::files
