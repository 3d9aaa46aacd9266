// Which account of the book a row means, if the file writes an IBAN or an account number and bank.
//
// An account that the book has under the text as written is always that account, so accounts that
// earlier releases opened keep working. Otherwise:
//
//  an IBAN                  is the same account with or without spaces, and is opened without them
//  a number with its bank   is the account BANK/NUMBER. If the book has only NUMBER, it is that one
#pragma once

#include <unordered_map>

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Returns what all the accounts have in common that one text of a file can mean.
std::string strip_account_form(const AccountId& id);

// Returns whether the account is a number that only its bank makes unique: no IBAN, and no name.
bool needs_bank(std::string_view account);
// Returns whether the text has the shape and the checksum of an IBAN, with or without spaces.
bool is_valid_iban(std::string_view text);

// A value is certainly a bank's code if it is a sort code, an IFSC, a routing number with
// its check digit, or a BIC that cannot be a name. It possibly is one if it is a short number.
enum class Certainty { none, possible, certain };
Certainty compare_with_bank_codes(std::string_view text);

class AccountNames {
 public:
  AccountNames(Plan& plan, const PlanOptions& options, service::LedgerService& book)
      : plan_(plan), options_(options), book_(book) {}

  // Replaces the accounts in the row's fields by their ids in the book. bad_argument, which refuses
  // the whole file: two banks' accounts would be one account of the book.
  Result<void> resolve(PlannedRow& row);

 private:
  struct FirstBank {
    std::string bank;
    uint64_t line = 0;
  };

  bool is_open(std::string_view account) const;
  // Returns whether a gateway withholds that.
  bool is_unseen(std::string_view account) const;
  std::string resolve_iban(const std::string& written, const std::string& compact) const;
  Result<std::string> resolve_number(const std::string& written, const std::string& bank,
                                     uint64_t line);

  Plan& plan_;
  const PlanOptions& options_;
  service::LedgerService& book_;
  std::unordered_map<std::string, FirstBank> banks_;  // by bare number, of accounts that are open
};

}  // namespace casbook::files
