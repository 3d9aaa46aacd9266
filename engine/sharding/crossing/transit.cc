#include "crossing/transit.h"

#include "base/clock.h"
#include "base/error.h"

namespace casbook::sharding {

Result<Account> open_transit(log::LogWriter& writer, const book::Tables& tables, uint32_t ledger) {
  const book::Accounts accounts(writer.store(), tables);
  const auto info = accounts.ledger_at(ledger);
  if (!info) return info.error();
  const auto id = AccountId::parse(std::string(book::kTransitPrefix) + info->name);
  if (!id) return id.error();
  auto account = accounts.find(*id);
  if (!account)
    account = accounts.open(writer, *id, {.ledger = info->name, .limits = kNoLimits},
                            base::wall_clock_ms(), book::kNamed | book::kTransit);
  if (!account && account.error().code == Code::book_full)
    return base::error_of(Code::book_full,
                          "the table of accounts has no room for the transit account of ledger " +
                              info->name + ". Enlarge it with casbook resize --accounts");
  if (!account) return account;
  if (commit::peek_word(writer.store(), tables.account(account->index), book::kTraits).value &
      book::kTransit)
    return account;
  return base::error_of(Code::account_exists,
                        id->value.text() + " is reserved for payments across groups");
}

Result<Account> TransitAccounts::open(uint32_t ledger) {
  if (const auto known = by_ledger_.find(ledger); known != by_ledger_.end()) return known->second;
  auto account = open_transit(writer_, tables_, ledger);
  if (account) by_ledger_.emplace(ledger, *account);
  return account;
}

void add_to_transit(commit::WriteSet& set, const book::Tables& tables, Account transit,
                    Amount change) {
  set.add(tables.account(transit.index), book::kAvailable, change, INT64_MIN, INT64_MAX);
}

bool can_take(const commit::Store& store, const book::Tables& tables, Account transit,
              Amount change) {
  const uint64_t now =
      commit::peek_word(store, tables.account(transit.index), book::kAvailable).value;
  Amount after = 0;
  return !__builtin_add_overflow(static_cast<Amount>(now), change, &after);
}

void note_plainly(commit::WriteSet& set, const Payment& payment, Code answer,
                  const book::NoteContext& context) {
  book::PaymentContent content;
  content.take(payment);
  book::note_payment(set, payment, content, static_cast<uint8_t>(answer), context);
}

void describe_payment(commit::WriteSet& set, commit::Kind kind, const Payment& payment,
                      const book::NoteContext& context) {
  set.describe(kind, base::wall_clock_ms());
  note_plainly(set, payment, {}, context);
}

}  // namespace casbook::sharding
