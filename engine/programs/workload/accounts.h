// Opens, finds and funds many similar accounts. Payments wait for up to 5 s while the record ring
// is full, because the disk may not keep up.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <casbook/casbook.h>

namespace casbook::workload {

// Returns the IDs PREFIX1, PREFIX2 and so on.
std::vector<AccountId> named_accounts(const std::string& prefix, uint32_t count);
std::vector<AccountId> numbered_accounts(uint64_t first, uint32_t count);

// Returns the handles in the order of the IDs, or the first error. It is safe to repeat.
Result<std::vector<Account>> open_accounts(Session& session, std::span<const AccountId> ids,
                                           const AccountOptions& options);
Result<std::vector<Account>> find_accounts(const Book& book, std::span<const AccountId> ids);

// Returns payments that move `amount` from `source` to each account, several accounts per payment.
// Their IDs are (`series`, `first`), (`series`, `first` + 1) and so on.
std::vector<Payment> fundings(Account source, std::span<const Account> accounts, Amount amount,
                              uint64_t series, uint64_t first = 1);
Result<void> pay_all(Session& session, std::span<const Payment> payments);

}  // namespace casbook::workload
