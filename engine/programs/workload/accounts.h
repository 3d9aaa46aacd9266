// Opening many accounts of a kind, finding them again from another process, and filling them. What
// commits waits up to 5 s while the record ring is full: a disk may be slower than this.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <casbook/casbook.h>

namespace casbook::workload {

// PREFIX1, PREFIX2, ...
std::vector<AccountId> named_accounts(const std::string& prefix, uint32_t count);
// The numbers from `first` on.
std::vector<AccountId> numbered_accounts(uint64_t first, uint32_t count);

// In the order of the ids. Idempotent. Errors: the first that Session::open_account answers.
Result<std::vector<Account>> open_accounts(Session& session, std::span<const AccountId> ids,
                                           const AccountOptions& options);
Result<std::vector<Account>> find_accounts(const Book& book, std::span<const AccountId> ids);

// Payments by which each of the accounts gets `amount` from `source`, several together, under the
// ids
// (`series`, `first`), (`series`, `first` + 1), ...
std::vector<Payment> fundings(Account source, std::span<const Account> accounts, Amount amount,
                              uint64_t series, uint64_t first = 1);
Result<void> pay_all(Session& session, std::span<const Payment> payments);

}  // namespace casbook::workload
