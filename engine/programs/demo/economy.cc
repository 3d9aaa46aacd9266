#include "demo/economy.h"

#include "workload/accounts.h"

namespace casbook::demo {

using workload::named_accounts;
using workload::open_accounts;

std::vector<Payment> opening_payments(const Economy& economy) {
  return workload::fundings(economy.bank, economy.customers, kOpeningAmount, 0);
}

Result<Economy> open_economy(Session& session, const EconomySize& size) {
  const AccountOptions on_credit{.ledger = "EUR", .limits = kNoLimits};
  const AccountOptions limited{.ledger = "EUR"};
  if (auto ledger = session.open_ledger("EUR", kScale); !ledger) return ledger.error();
  auto bank = session.open_account(*AccountId::parse("bank"), on_credit);
  auto fees = session.open_account(*AccountId::parse("fees"), limited);
  std::vector<std::string> ids;
  const auto open_named = [&](const char* prefix, uint32_t count, const AccountOptions& options) {
    const std::vector<AccountId> named = named_accounts(prefix, count);
    auto accounts = open_accounts(session, named, options);
    for (uint32_t i = 0; accounts && i < count; ++i) {
      const size_t index = (*accounts)[i].index;
      if (index >= ids.size()) ids.resize(index + 1);
      ids[index] = named[i].value.text();
    }
    return accounts;
  };
  auto employers = open_named("employer-", size.employers, on_credit);
  auto customers = open_named("customer-", size.customers, limited);
  auto pending = open_named("pending-", size.merchants, limited);
  auto payout = open_named("merchant-", size.merchants, limited);
  if (!bank) return bank.error();
  if (!fees) return fees.error();
  for (const auto* opened : {&employers, &customers, &pending, &payout})
    if (!*opened) return opened->error();
  Economy economy{*bank, *fees, *employers, *customers, {}, std::move(ids)};
  for (uint32_t i = 0; i < size.merchants; ++i)
    economy.merchants.push_back({(*pending)[i], (*payout)[i]});
  if (auto paid = workload::pay_all(session, opening_payments(economy)); !paid) return paid.error();
  return economy;
}

}  // namespace casbook::demo
