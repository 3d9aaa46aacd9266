// A payment with all that `casbook` prints of it.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Writes a map that has the form of CASBOOK.PAYMENT as its field `payment`. It shows only the
// balances that the user may read. Precondition: the user may read the payment.
Result<void> write_payment_details(Call& call, const PaymentInfo& payment);
// Writes a list of those maps.
Result<void> write_payment_details(Call& call, std::span<const PaymentInfo> payments);

}  // namespace casbook::gateway
