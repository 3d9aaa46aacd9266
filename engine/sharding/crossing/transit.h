// Transit accounts. In each ledger one account of a group stands for all accounts of the other
// groups: what leaves is credited to it, what arrives is debited. So each book sums to zero at
// every position, and the transit accounts of all groups sum to minus what is under way.
#pragma once

#include <casbook/slots.h>

#include "book/accounts/accounts.h"
#include "book/accounts/payment_record.h"

namespace casbook::book {

// A group takes no credit that brings its transit account below this. All of them sum to zero, so
// none overflows when the payer's group captures: by then it could not refuse.
constexpr Amount kTransitMin = INT64_MIN / kGroupsMax;

// Returns the ledger's transit account, and opens it if need be. Errors: those of Accounts::open().
Result<Account> open_transit(log::LogWriter& writer, const Tables& tables, uint32_t ledger);

// Adds to `set`: the transit account gains `change`, at whatever version it has. The commit is
// refused unless can_take().
void add_to_transit(commit::WriteSet& set, const Tables& tables, Account transit, Amount change);
bool can_take(const commit::Store& store, const Tables& tables, Account transit, Amount change);

// As note_payment(), for a caller that has not taken the payment's content.
void note_plainly(commit::WriteSet& set, const Payment& payment, Code answer,
                  const NoteContext& context);
// Describes a commit as this payment, which gets no entry among the ids.
void describe_payment(commit::WriteSet& set, commit::Kind kind, const Payment& payment,
                      const NoteContext& context = {});

}  // namespace casbook::book
