#include "workload/clients.h"

#include "workload/accounts.h"

namespace casbook::workload {

namespace {

constexpr const char* kLedger = "CZK";

std::vector<AccountId> ids_of(uint32_t count) { return numbered_accounts(1, count); }

}  // namespace

Result<void> Clients::open(Session& session, uint32_t count) {
  if (auto ledger = session.open_ledger(kLedger, 2); !ledger) return ledger.error();
  const auto own =
      open_accounts(session, ids_of(count), {.ledger = kLedger, .limits = {.min_available = 0}});
  if (!own) return own.error();
  if (auto world = session.open_account(world_id(), {.ledger = kLedger, .limits = kNoLimits});
      !world)
    return world.error();
  return {};
}

Result<Clients> Clients::find(const Book& book, uint32_t count) {
  const auto world = book.find_account(world_id());
  if (!world) return world.error();
  const auto own = find_accounts(book, ids_of(count));
  if (!own) return own.error();
  return Clients(*world, *own);
}

void reconcile(Reconciler& reconciler, const Clients& clients, uint32_t client,
               const ClientJournal& journal) {
  for (uint64_t number = 1; number <= journal.begun(); ++number)
    reconciler.take(clients.payment(client, number), journal.answer(number));
  reconciler.check_balance(clients.account(client));
}

bool is_passing(Code code) {
  return code_retry(code) == Retry::now || code == Code::quarantined ||
         code == Code::book_moved ||     // the file was removed
         code == Code::account_missing;  // opened in memory only, and lost with it
}

}  // namespace casbook::workload
