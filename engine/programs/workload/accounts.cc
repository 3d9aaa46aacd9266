#include "workload/accounts.h"

#include <algorithm>

#include "workload/process.h"

namespace casbook::workload {

std::vector<AccountId> named_accounts(const std::string& prefix, uint32_t count) {
  std::vector<AccountId> ids;
  for (uint32_t i = 1; i <= count; ++i)
    ids.push_back({*ExternalId::parse(prefix + std::to_string(i))});
  return ids;
}

std::vector<AccountId> numbered_accounts(uint64_t first, uint32_t count) {
  std::vector<AccountId> ids;
  ids.reserve(count);
  for (uint32_t i = 0; i < count; ++i) ids.push_back({ExternalId::of_number(first + i)});
  return ids;
}

namespace {

// Retries on backpressure for up to 5 s. The limit matters if the daemon has stopped.
template <class Commit>
auto patiently(Commit&& commit) {
  auto result = commit();
  const auto has_room = [&] {
    if (!result && result.error().code == Code::backpressure) result = commit();
    return result || result.error().code != Code::backpressure;
  };
  await(has_room, 5);
  return result;
}

template <class Resolve>
Result<std::vector<Account>> resolve_all(std::span<const AccountId> ids, Resolve&& resolve) {
  std::vector<Account> accounts;
  for (const AccountId& id : ids) {
    const Result<Account> account = resolve(id);
    if (!account) return account.error();
    accounts.push_back(*account);
  }
  return accounts;
}

}  // namespace

Result<std::vector<Account>> open_accounts(Session& session, std::span<const AccountId> ids,
                                           const AccountOptions& options) {
  const auto opened = session.open_accounts(ids, options);
  return resolve_all(ids, [next = opened.begin()](const AccountId&) mutable { return *next++; });
}

Result<std::vector<Account>> find_accounts(const Book& book, std::span<const AccountId> ids) {
  return resolve_all(ids, [&](const AccountId& id) { return book.find_account(id); });
}

std::vector<Payment> fundings(Account source, std::span<const Account> accounts, Amount amount,
                              uint64_t series, uint64_t first) {
  std::vector<Payment> payments;
  while (!accounts.empty()) {
    const size_t together = std::min<size_t>(accounts.size(), kPaymentPostingsMax - 1);
    Payment payment({ExternalId::of_number(series, first + payments.size())});
    payment.debit(source, amount * static_cast<Amount>(together));
    for (const Account account : accounts.first(together)) payment.credit(account, amount);
    payments.push_back(payment);
    accounts = accounts.subspan(together);
  }
  return payments;
}

Result<void> pay_all(Session& session, std::span<const Payment> payments) {
  for (const Payment& payment : payments)
    if (auto paid = patiently([&] { return session.pay(payment); }); !paid) return paid.error();
  return {};
}

}  // namespace casbook::workload
