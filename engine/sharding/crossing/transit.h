// Each group has one transit account per ledger, which represents all accounts of other groups. It
// is credited for outgoing money and debited for incoming money. Each book therefore always sums to
// zero, and the transit accounts of all groups sum to minus the money in flight.
#pragma once

#include <map>

#include <casbook/slots.h>

#include "book/accounts/accounts.h"
#include "book/accounts/payment_record.h"

namespace casbook::sharding {

// A group refuses incoming money that would take its transit account below this. That keeps every
// transit account from overflowing at the capture, when the payer's group can no longer refuse.
constexpr Amount kTransitMin = INT64_MIN / kGroupsMax;

// Returns the ledger's transit account, and opens it if need be. Errors: those of Accounts::open().
Result<Account> open_transit(log::LogWriter& writer, const book::Tables& tables, uint32_t ledger);

// Remembers the transit accounts of one file, for one thread.
class TransitAccounts {
 public:
  TransitAccounts(log::LogWriter& writer, const book::Tables& tables)
      : writer_(writer), tables_(tables) {}
  // As open_transit().
  Result<Account> open(uint32_t ledger);

 private:
  log::LogWriter& writer_;
  const book::Tables& tables_;
  std::map<uint32_t, Account> by_ledger_;
};

// Adds `change` to the transit account in `set`, at any version. The commit requires can_take().
void add_to_transit(commit::WriteSet& set, const book::Tables& tables, Account transit,
                    Amount change);
bool can_take(const commit::Store& store, const book::Tables& tables, Account transit,
              Amount change);

// Works like note_payment(), for a caller that has not computed the payment's content.
void note_plainly(commit::WriteSet& set, const Payment& payment, Code answer,
                  const book::NoteContext& context);
// Records a commit as this payment, without entering its ID in the table of payment IDs.
void describe_payment(commit::WriteSet& set, commit::Kind kind, const Payment& payment,
                      const book::NoteContext& context = {});

}  // namespace casbook::sharding
