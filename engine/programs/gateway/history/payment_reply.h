// A recorded payment as the reading commands show it.
#pragma once

#include "crossing/past_payment.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns a payment that another group may have recorded. If `past` is set, the payment comes from
// its as_info(), and the handles index its lines.
Result<client::PaymentView> view_payment(const Call& call, const PaymentInfo& payment,
                                         const sharding::PastPayment* past);

enum class PaymentForm : uint8_t {
  plain,
  with_refunded,
  line,   // of a statement or a history, with one effect
  event,  // of a subscription
};

void write_payment(Reply& reply, client::PaymentView payment, PaymentForm form);
void write_payments(Reply& reply, std::vector<client::PaymentView> payments, PaymentForm form);
// Writes the sum of each posting, or nil.
void write_refunded(Reply& reply, const client::PaymentView& payment);

}  // namespace casbook::gateway
