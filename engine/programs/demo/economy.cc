#include "demo/economy.h"

#include "workload/accounts.h"

namespace casbook::demo {

using workload::named_accounts;
using workload::open_accounts;

std::vector<Payment> opening_payments(const Economy& economy) {
  return workload::fundings(economy.bank, economy.customers, kOpeningAmount, 0);
}

Result<Economy> open_economy(Session& session, const EconomySize& size) {
  const AccountOptions on_credit{.ledger = "EUR"};
  const AccountOptions limited{.ledger = "EUR", .limits = {.min_available = 0}};
  if (auto ledger = session.open_ledger("EUR", kScale); !ledger) return ledger.error();
  auto bank = session.open_account(*AccountId::parse("bank"), on_credit);
  auto fees = session.open_account(*AccountId::parse("fees"), limited);
  auto employers = open_accounts(session, named_accounts("employer-", size.employers), on_credit);
  auto customers = open_accounts(session, named_accounts("customer-", size.customers), limited);
  auto pending = open_accounts(session, named_accounts("pending-", size.merchants), limited);
  auto payout = open_accounts(session, named_accounts("merchant-", size.merchants), limited);
  if (!bank) return bank.error();
  if (!fees) return fees.error();
  for (const auto* opened : {&employers, &customers, &pending, &payout})
    if (!*opened) return opened->error();
  Economy economy{*bank, *fees, *employers, *customers, {}};
  for (uint32_t i = 0; i < size.merchants; ++i)
    economy.merchants.push_back({(*pending)[i], (*payout)[i]});
  if (auto paid = workload::pay_all(session, opening_payments(economy)); !paid) return paid.error();
  return economy;
}

}  // namespace casbook::demo
