// Payments of any age for the library: from the record ring where it has them, and otherwise from
// the daemon.
#pragma once

#include <casbook/book.h>

namespace casbook::api {

struct Core;

// Book::find_payment().
Result<PaymentInfo> find_payment(const Core& core, const PaymentId& id, Position at,
                                 std::chrono::milliseconds timeout);
// Returns whether a refund of `id` may have got this refusal only because the original payment has
// left the ring.
bool needs_history(const Book& book, const PaymentId& id, const Error& refusal);
bool needs_history(const Core& core, const PaymentId& id, const Error& refusal);

}  // namespace casbook::api
