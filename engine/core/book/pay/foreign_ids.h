// Keeps the payers of different slots from using one ID in one group.
//
// A book can still have an ID once for each slot, because a move brings the IDs that its slots have
// used in another group. Each of those replays for its own payer.
#pragma once

#include "book/accounts/slot_check.h"

namespace casbook::book {

// Fails with payment_conflict if this book knows the ID from a payer outside `slot`. Fails with the
// slot's refusal instead if the book does not serve it, because its owner may have a first answer.
// While the book awaits IDs from other groups, it fails as SlotCheck::admit_new_id() does.
//
// Precondition: the attempt has planned the ID within its slot, and has not found it. That plan
// guards the home bucket, which every later use of the ID writes.
Result<void> check_foreign_use(const PaymentIds& ids, const SlotCheck& slots, const PaymentId& id,
                               PayerSlot slot);

// Returns the refusal of a request whose ID belongs to a payment with another first debit.
Error foreign_use_error();

}  // namespace casbook::book
