#include "gateway/history/payment_reply.h"

#include "book/postings.h"

namespace casbook::gateway {

void write_payment(Reply& reply, const PaymentInfo& payment, uint32_t more) {
  reply.map(payment.record_held ? 10 + more + (payment.counterparty.group != 0 ? 2 : 0) : 4);
  reply.text("id").text(payment.id.value.text());
  reply.text("outcome").text(payment.executed ? "executed" : code_name(payment.refusal));
  reply.text("position").position(payment.position);
  reply.text("time_ms").integer(payment.time_ms);
  if (!payment.record_held) return;
  reply.text("kind").text(payment_kind_name(payment.kind));
  reply.text("related").text(payment.related == PaymentId{} ? "" : payment.related.value.text());
  reply.text("code").integer(payment.code);
  reply.text("reference").text(payment.reference());
}

void end_payment(Reply& reply, const PaymentInfo& payment) {
  if (!payment.record_held) return;
  reply.text("user_data").array(payment.user_data.size());
  for (const uint64_t word : payment.user_data) reply.text(std::to_string(word));
  reply.text("user").text(payment.user());
  if (payment.counterparty.group == 0) return;
  reply.text("counterparty").text(payment.counterparty.account.value.text());
  reply.text("counterparty_group").integer(payment.counterparty.group);
}

Result<void> write_whole_payment(Call& call, const PaymentInfo& payment, bool wants_refunded) {
  write_payment(call.reply, payment, 1 + wants_refunded);
  if (!payment.record_held) return {};
  call.reply.text("postings").array(payment.posting_count);
  std::vector<uint32_t> scales;
  for (const Posting& posting : book::postings_of(payment)) {
    const auto account = call.file->core().accounts.info(posting.account);
    if (!account) return account.error();
    scales.push_back(account->scale);
    call.reply.array(4).text(posting.side == Side::debit ? "debit" : "credit");
    call.reply.text(account->id.value.text()).text(format_amount(posting.amount, account->scale));
    call.reply.text(account->ledger);
  }
  if (wants_refunded) {
    const auto refunded = call.file->book().refunded(payment);
    if (!refunded) return refunded.error();
    call.reply.text("refunded").array(scales.size());
    for (size_t i = 0; i < scales.size(); ++i)
      call.reply.text(format_amount((*refunded)[i], scales[i]));
  }
  end_payment(call.reply, payment);
  return {};
}

}  // namespace casbook::gateway
