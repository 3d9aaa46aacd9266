// Reads what a record has done to a ledger or an account.
#pragma once

#include <casbook/book.h>

#include "log/record.h"

namespace casbook::carry {

// Each returns the index of the cell too. Precondition: the record is of that kind.
std::pair<uint32_t, LedgerInfo> read_opened_ledger(const log::Record& record,
                                                   const arena::FixedHeader& layout);
std::pair<uint32_t, AccountInfo> read_opened_account(const log::Record& record,
                                                     const arena::FixedHeader& layout);

// Only the properties that a record has changed are set.
struct AccountProperties {
  AccountChange change{};
  std::optional<bool> is_closed{};

  bool fits(const AccountInfo& info) const;
  void add(const AccountProperties& later);
  void apply_to(AccountInfo& info) const;
};

struct ChangedAccount {
  uint32_t index = 0;
  AccountProperties before;
  AccountProperties after;

  // Returns a text that is equal for equal changes, of whichever account.
  std::string key() const;
};
// Returns nothing unless the record is one that changes or closes an account.
std::optional<ChangedAccount> read_changed_account(const log::Record& record,
                                                   const arena::FixedHeader& layout);

std::string describe_account(const AccountInfo& info);

}  // namespace casbook::carry
