// Prepares a leader's packed payment for the payer's own short path on a follower.
#pragma once

#include "commit/executor.h"

namespace casbook::replicate {

// Asks for the cache lines that the payment will write. It may name any cells.
void prefetch_payment(const commit::Store& store, const commit::PaymentImage& payment);

// Fills `run`, and returns true, if every cell is unlocked and exactly as the leader found it.
// After false the general path must take the record: it waits for a lock, or names the difference.
// Precondition: the payment was packed in this store's layout.
bool plan_payment(const commit::Store& store, const commit::PaymentImage& payment,
                  commit::PaymentRun& run);

}  // namespace casbook::replicate
