// Which account of the book a row means, if the file writes an IBAN or an account number and bank.
//
// An account that the book has under the text as written is always that account, so accounts that
// earlier releases opened keep working. Otherwise:
//
//  an IBAN                  is the same account with or without spaces, and is opened without them
//  a number with its bank   is the account BANK/NUMBER, or BANK/BRANCH/NUMBER
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Returns what all the accounts have in common that one text of a file can mean.
std::string strip_account_form(const AccountId& id);

// Returns whether the account is a number that only its bank makes unique: no IBAN, and no name.
bool needs_bank(std::string_view account);
// Returns whether the text has the shape and the checksum of an IBAN, with or without spaces.
bool is_valid_iban(std::string_view text);
// Returns bad_argument if the name of a new account has only the shape of an IBAN.
Result<void> expect_check_digits(std::string_view account);

class AccountNames {
 public:
  AccountNames(const Plan& plan, const PlanOptions& options, client::CommandBook& book)
      : plan_(plan), options_(options), book_(book) {}

  // Replaces the accounts in the row's fields by their ids in the book. bad_argument, which refuses
  // the whole file: the book has an account only under a shorter name.
  Result<void> resolve(PlannedRow& row);

 private:
  bool is_open(std::string_view account) const;
  // Returns whether a gateway withholds that.
  bool is_unseen(std::string_view account) const;
  std::string resolve_iban(const std::string& written, const std::string& compact) const;
  Result<std::string> resolve_number(const std::string& written, const std::string& bank,
                                     const std::string& branch, const char* side) const;

  const Plan& plan_;
  const PlanOptions& options_;
  client::CommandBook& book_;
};

}  // namespace casbook::files
