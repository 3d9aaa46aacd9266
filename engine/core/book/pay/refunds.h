// Refunds: finding the payment, and what is left of it. The sums that were given back stand in the
// table of holds, and change in the refund's own commit.
#pragma once

#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"

namespace casbook::book {

// One sum for each posting of a payment; of several on one account the first has it all.
using Refunded = std::array<Amount, kPaymentPostingsMax>;

// Returns the index of the account's first posting, or the number of postings if it has none.
uint32_t first_posting_of(std::span<const Posting> postings, uint32_t account);

// Returns whether payers of two groups have used the id, and a move has brought them together.
// Errors: spill_unreadable().
Result<bool> is_ambiguous(const commit::Store& store, const PaymentIds& ids, const PaymentId& id);

// Returns the payment from the ring, or else the caller's, compared with all that the book still
// knows of it. Errors: payment_missing, overrun, bad_argument.
Result<PaymentInfo> find_original(const commit::Store& store, const Tables& tables,
                                  const PaymentIds& ids, const Refund& refund);

// Checks that a payment of this kind and outcome can be refunded. Errors: bad_argument, overrun.
Result<void> check_refundable(const PaymentInfo& original);

// Returns zeros for no cell.
Refunded refunded_in(const HoldCell& cell);
Error refunds_forgotten();

// Gives a payment without postings those that `refund` asks for, and adds it to `refunded`.
// Errors: bad_argument, refund_exceeded.
Result<void> add_refund(const PaymentInfo& original, const Refund& refund, Payment& payment,
                        Refunded& refunded);

}  // namespace casbook::book
