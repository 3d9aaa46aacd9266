// The ordinary payments that give imported accounts their balances.
//
// An account first gets its opening balance from the ledger's counter account. That is its balance
// in the file, less what the old payments will move. Those are paid next, and then one hold keeps
// back what the file has as held. Every step has a fixed payment ID, so an import can be repeated.
// Neither those IDs nor the name of the counter account may ever change.
#pragma once

#include "files/import/accounts_file.h"

namespace casbook::files {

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

bool is_counter_account(const ImportedAccount& account);
std::string make_opening_id(const ImportedAccount& account);

// `payments` may have no rows. Unless `is_partial`, the balances of each ledger must add up to
// zero. Errors: bad_argument, which names the line; io_error.
Result<ImportPlan> make_import_plan(AccountsFile file, Plan payments, bool is_partial);

// Returns bad_argument for a line of the file that the stage comes from.
Error refuse_step(size_t stage, uint64_t line, const std::string& why);

}  // namespace casbook::files
