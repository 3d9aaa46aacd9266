#include "gateway/history/payment_details.h"

#include "gateway/commands/commands.h"
#include "gateway/history/payment_reply.h"
#include "gateway/payments/lookups.h"
#include "service/requests/request_fields.h"
#include "support/amount_text.h"

namespace casbook::gateway {

namespace {

// Amounts have the scale of the hold's account, or else of the first posting's.
Result<void> write_terms(Call& call, const PaymentInfo& payment) {
  const bool has_hold = payment.hold.account != Account{};
  const Account of = has_hold ? payment.hold.account : payment.postings[0].account;
  const auto account = payment.record_held ? call.file->core().accounts.info(of) : AccountInfo{};
  if (!account) return account.error();
  const auto amount_text = [&](Amount amount) { return format_amount(amount, account->scale); };
  Reply& reply = call.reply;
  for (const service::RequestField& field : service::request_fields()) {
    if (field.recorded) reply.text(field.reply_name).integer(payment.*field.recorded);
    if (field.keyword == "balancing")
      reply.text("balancing").text(balanced_side_name(payment.balanced));
  }
  reply.text("asked").text(amount_text(payment.asked));
  reply.text("hold");
  // A payee sees its capture, but not how much else the payer has authorised.
  if (!has_hold || !check_account(call, of, Right::read)) return answered(reply.nil());
  reply.map(4).text("account").text(account->id.value.text());
  reply.text("held_change").text(amount_text(payment.hold.held_change));
  reply.text("amount").text(amount_text(payment.hold.amount));
  reply.text("captured").text(amount_text(payment.hold.captured));
  return {};
}

}  // namespace

Result<void> write_payment_details(Call& call, const PaymentInfo& payment) {
  CASBOOK_ASSERT(call.file);
  const auto flags =
      std::ranges::count_if(service::request_fields(), &service::RequestField::reply_name);
  Reply& reply = call.reply.map(7 + static_cast<uint32_t>(flags)).text("payment");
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
  return write_terms(call, payment);
}

Result<void> write_payment_details(Call& call, std::span<const PaymentInfo> payments) {
  call.reply.array(payments.size());
  for (const PaymentInfo& payment : payments)
    if (auto written = write_payment_details(call, payment); !written) return written;
  return {};
}

}  // namespace casbook::gateway
