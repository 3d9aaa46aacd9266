// Prepares a leader's packed payment for the payer's own short path on a follower.
#pragma once

#include "commit/executor.h"

namespace casbook::replicate {

// Asks for the cache lines that the payment will write. The words may name any cells.
void prefetch_payment(const commit::Store& store, const commit::PaymentWords& words);

// Fills `run`, and returns true, if every cell is unlocked and exactly as the leader found it.
// After false the general path must take the record: it waits for a lock, or names the difference.
// Precondition: the words were packed in this store's layout.
bool plan_payment(const commit::Store& store, const commit::PaymentWords& words,
                  commit::PaymentRun& run);

}  // namespace casbook::replicate
