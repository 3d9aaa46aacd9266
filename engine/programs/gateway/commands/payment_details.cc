#include "gateway/commands/payment_details.h"

#include "gateway/commands/lookups.h"
#include "gateway/commands/payment_reply.h"

namespace casbook::gateway {

Result<void> write_payment_details(Call& call, const PaymentInfo& payment) {
  CASBOOK_ASSERT(call.file);
  Reply& reply = call.reply.map(4).text("payment");
  if (auto written = write_whole_payment(call, payment); !written) return written;
  reply.text("linked").integer(payment.linked);
  reply.text("ttl_ms").integer(payment.ttl == kHoldForever ? -1 : payment.ttl.count());
  reply.text("available").array(payment.posting_count);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    if (const auto account = check_account(call, payment.postings[i].account, Right::read))
      reply.text(format_amount(payment.available[i], account->scale));
    else
      reply.nil();
  }
  return {};
}

Result<void> write_payment_details(Call& call, std::span<const PaymentInfo> payments) {
  call.reply.array(payments.size());
  for (const PaymentInfo& payment : payments)
    if (auto written = write_payment_details(call, payment); !written) return written;
  return {};
}

}  // namespace casbook::gateway
