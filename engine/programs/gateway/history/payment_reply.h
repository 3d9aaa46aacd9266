// A payment as the reading commands show it.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Begins the map of a payment, with room for `more` pairs if its record is held.
void write_payment(Reply& reply, const PaymentInfo& payment, uint32_t more);
// Writes the pairs that follow those.
void end_payment(Reply& reply, const PaymentInfo& payment);
// Writes it with its postings. Precondition: the user may read it.
Result<void> write_whole_payment(Call& call, const PaymentInfo& payment,
                                 bool wants_refunded = false);

}  // namespace casbook::gateway
