// Payments of any age for the library: from the record ring where it has them, and otherwise from
// the daemon.
#pragma once

#include "api/core.h"

namespace casbook::api {

// Book::find_payment().
Result<PaymentInfo> find_payment(const Core& core, const PaymentId& id, Position at,
                                 std::chrono::milliseconds timeout);
// See ring_history.h.
bool needs_history(const Core& core, const PaymentId& id, const Error& refusal);

}  // namespace casbook::api
