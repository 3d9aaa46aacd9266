// Carries over ledgers, accounts and their changes, and translates the handles of the abandoned
// history. An account that was opened after the fork can have another index in the book.
//
// A change is made only if the account has the state that the change found, and if the book has not
// made it since the fork. Whatever was decided in the book therefore stays, also in a second run.
#pragma once

#include <map>

#include "maintenance/carry/carry_target.h"

namespace casbook::carry {

class CarriedAccounts {
 public:
  explicit CarriedAccounts(CarryTarget& target) : target_(target) {}

  // Learns the name that a record gives to a ledger or an account, without opening it.
  void learn(const log::Record& record, const arena::FixedHeader& layout);
  // Carries over a record that opens or changes one. Precondition: learn() has had it.
  Result<void> carry(const log::Record& record, const arena::FixedHeader& layout);
  // Reports the accounts that have not ended as they did in the abandoned history.
  void report_differences();

  // Returns the book's handle for an index of the abandoned history. Errors: account_missing.
  Result<Account> translate(uint32_t index);

 private:
  struct WantedState {
    AccountProperties properties;
    Position position{};  // of the last change
  };

  Result<LedgerInfo> find_old_ledger(uint32_t index) const;
  Result<void> open_ledger(Position position, const LedgerInfo& ledger);
  Result<void> open_account(Position position, uint32_t index);
  Result<void> change_account(Position position, const ChangedAccount& change);
  Result<void> apply(Account account, const AccountProperties& after);

  CarryTarget& target_;
  // These are by the indexes of the abandoned history.
  std::map<uint32_t, LedgerInfo> ledgers_;
  std::map<uint32_t, AccountInfo> accounts_;
  std::map<uint32_t, Account> handles_;
  std::map<uint32_t, WantedState> wanted_;
};

}  // namespace casbook::carry
