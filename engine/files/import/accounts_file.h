// Reads a table of accounts with their balances, such as the output of `account list --csv`.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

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
  FileForm form;
  std::vector<LedgerInfo> ledgers;
  std::vector<ImportedAccount> accounts;
  std::unordered_map<std::string, size_t> places;  // in `accounts`, by key_of() their IDs
  std::vector<std::string> unread_headings;
  bool has_minimum = false;
};

// Of the options it takes the encoding, the decimal mark, the ledger, the choice of columns and
// `ids_as_written`. Errors: io_error; bad_argument for the first bad line.
Result<AccountsFile> read_accounts_file(const std::string& path, const PlanOptions& options,
                                        service::LedgerService& book);

}  // namespace casbook::files
