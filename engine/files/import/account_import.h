// Imports accounts with their balances from another system, in three steps: it reads the file,
// plans the payments, and runs the import.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Reads a table of accounts with their balances, such as the output of `account list --csv`.
struct ImportedAccount {
  std::string id;
  uint64_t line = 0;    // 0 if the import adds the account
  uint32_t ledger = 0;  // place in AccountsFile::ledgers
  uint32_t code = 0;
  Amount available = 0;
  Amount held = 0;
  AccountLimits limits{};
  Frozen frozen = Frozen::no;
  bool is_closed = false;
};

struct AccountsFile {
  std::vector<LedgerInfo> ledgers;
  std::vector<ImportedAccount> accounts;
  std::unordered_map<std::string, size_t> places;  // in `accounts`, by key_of() their IDs
  std::vector<uint64_t> totals_lines;
  Doubts doubts;  // of limits, and of rows that may be totals
};

struct ImportOptions {
  bool is_debit_positive = false;  // A positive balance is one that the account owes.
  bool is_partial = false;         // The balances of a ledger need not add up to zero.
};

// Of `options` it takes those that say how any table is read. Errors: io_error; bad_argument for
// the first bad line.
Result<AccountsFile> read_accounts_file(const std::string& path, const PlanOptions& options,
                                        ImportOptions import, client::CommandBook& book);

// The refusal of a file whose amounts may be in minor units.
Error refuse_whole_numbers();

struct ImportDifference {
  uint64_t line = 0;  // 0 if only the book has the account
  std::string name;   // of the account or the payment
  std::string column;
  std::string in_file;
  std::string in_book;
};

// Compares every column of every account, and each payment. Unless `is_partial`, the book may have
// no other account in the file's ledgers.
Result<void> compare_with_book(const AccountsFile& file, const Plan& payments, bool is_partial,
                               client::CommandBook& book,
                               const std::function<void(const ImportDifference&)>& report);

// The ordinary payments that give imported accounts their balances.
//
// An account first gets its opening balance from the ledger's counter account. That is its balance
// in the file, less what the old payments will move. Those are paid next, and then one hold keeps
// back what the file has as held. Every step has a fixed payment ID, so an import can be repeated.
// Neither those IDs nor the name of the counter account may ever change.
struct ImportPlan {
  enum Stage : size_t { kOpenings, kPayments, kHolds };

  AccountsFile file;  // It also has the counter accounts.
  std::array<Plan, 3> stages{};
  // For each account, limits that are just wide enough for all its steps.
  std::vector<AccountLimits> interim_limits{};
  std::vector<bool> has_opening{};
  std::vector<Sum> remainders{};  // that the counter accounts keep, by ledger
  bool is_partial = false;
};

bool is_counter_account(std::string_view id);
std::string make_opening_id(const ImportedAccount& account);

// `payments` may have no rows. Unless `is_partial`, the balances of each ledger must add up to
// zero. Errors: bad_argument, which names the line; io_error.
Result<ImportPlan> make_import_plan(AccountsFile file, Plan payments, bool is_partial);

// Returns bad_argument for a line of the file that the stage comes from.
Error refuse_step(size_t stage, uint64_t line, const std::string& why);

// Compares an import with the book, and opens and changes its accounts.
//
// The calls are made in this order, and the stages are paid before finish_accounts(). An import
// that is interrupted anywhere leaves accounts with their interim or their final limits, and some
// steps paid. The next run accepts exactly that.
class ImportRun {
 public:
  explicit ImportRun(ImportPlan& plan) : plan_(plan), accounts_(plan.file.accounts) {}

  // Changes nothing. Returns how many accounts are new. Errors: bad_argument if an account or a
  // payment ID of the book contradicts the import.
  Result<uint64_t> compare(client::CommandBook& book);
  uint64_t count_unpaid_steps() const { return unpaid_steps_; }
  Result<void> open_accounts(client::CommandBook& book);
  // Gives the accounts their limits and states, and warns of a state that it leaves.
  // `confirm_turn` must fail if another import may have run since compare().
  Result<void> finish_accounts(client::CommandBook& book,
                               const std::function<Result<void>()>& confirm_turn);
  // Returns how many accounts have another balance than in the file. Errors: undone if the book
  // lacks a part of the import.
  Result<uint64_t> verify(client::CommandBook& book);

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

  Result<void> read_accounts(client::CommandBook& book);
  Result<void> take_account(size_t place, const client::AccountView& info);
  Result<void> compare_stage(client::CommandBook& book, size_t stage, bool has_begun);
  Result<void> expect_right_outcome(size_t place) const;
  Result<void> expect_no_other_import(client::CommandBook& book) const;
  Result<void> expect_no_other_openings(client::CommandBook& book) const;

  ImportPlan& plan_;
  const std::vector<ImportedAccount>& accounts_;
  uint64_t unpaid_steps_ = 0;
  std::vector<Progress> progress_;  // for each account
};

}  // namespace casbook::files
