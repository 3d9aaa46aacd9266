// Finds the payment to refund, and how much of it is left. The refunded sums are stored in the
// table of holds, and change in the refund's own commit.
#pragma once

#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"

namespace casbook::book {

// One sum for each posting. If an account has several postings, its first one has the whole sum.
using Refunded = std::array<Amount, kPaymentPostingsMax>;

// Returns the index of the account's first posting, or the number of postings if it has none.
uint32_t first_posting_of(std::span<const Posting> postings, uint32_t account);

// Returns the payment from the ring, or else the caller's copy after checking it against the book.
// Errors: payment_missing, overrun, bad_argument.
Result<PaymentInfo> find_original(const commit::Store& store, const Tables& tables,
                                  const PaymentIds& ids, const Refund& refund);

// Checks that a payment of this kind and outcome can be refunded. Errors: bad_argument, overrun.
Result<void> check_refundable(const PaymentInfo& original);

// Returns the cell's sums, or zeros if the cell was not found.
Refunded refunded_in(const HoldCell& cell);
Error refunds_forgotten();

// Adds the refund to `refunded`. If `payment` has no postings, first derives them from `refund`.
// Errors: bad_argument, refund_exceeded.
Result<void> add_refund(const PaymentInfo& original, const Refund& refund, Payment& payment,
                        Refunded& refunded);

}  // namespace casbook::book
