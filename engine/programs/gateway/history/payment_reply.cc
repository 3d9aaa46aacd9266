#include "gateway/history/payment_reply.h"

#include "gateway/commands/commands.h"
#include "service/execute/payment_views.h"
#include "service/execute/printable.h"
#include "support/amount_text.h"

namespace casbook::gateway {

namespace {

// A statement has the released fields in their places, so the later ones are written apart.
void write_changes(Reply& reply, const client::Effect& effect) {
  reply.text("change").text(format_amount(effect.change, effect.scale));
  reply.text("held_change").text(format_amount(effect.held_change, effect.scale));
  reply.text("available").text(format_amount(effect.available, effect.scale));
}

void write_amount_and_held(Reply& reply, const client::Effect& effect) {
  reply.text("amount").text(format_sum(Sum{effect.change} + effect.held_change, effect.scale));
  reply.text("held");
  effect.held ? reply.text(format_amount(*effect.held, effect.scale)) : reply.nil();
}

void write_postings(Reply& reply, const client::PaymentView& payment) {
  reply.text("postings").array(payment.postings.size());
  for (const client::PostingView& posting : payment.postings) {
    reply.array(4).text(side_name(posting.side)).text(posting.account);
    reply.text(format_amount(posting.amount, posting.scale)).text(posting.ledger);
  }
}

void write_record(Reply& reply, const client::PaymentView& payment, PaymentForm form) {
  const bool is_line = form == PaymentForm::line;
  reply.text("kind").text(payment_kind_name(payment.kind)).text("related").text(payment.related);
  reply.text("code").integer(payment.code).text("reference").text(payment.reference);
  is_line ? write_changes(reply, payment.effects.at(0)) : write_postings(reply, payment);
  if (form == PaymentForm::with_refunded) write_refunded(reply.text("refunded"), payment);
  reply.text("user_data").array(payment.user_data.size());
  for (const uint64_t word : payment.user_data) reply.text(std::to_string(word));
  reply.text("user").text(payment.user);
  if (payment.counterparty_group != 0) {
    reply.text("counterparty").text(payment.counterparty);
    reply.text("counterparty_group").integer(payment.counterparty_group);
  }
  if (is_line) {
    write_amount_and_held(reply, payment.effects.at(0));
    write_postings(reply, payment);
  }
  if (form != PaymentForm::event) return;
  reply.text("item").integer(payment.item).text("accounts").map(payment.effects.size());
  for (const client::Effect& effect : payment.effects) {
    write_changes(reply.text(effect.account).map(5), effect);
    write_amount_and_held(reply, effect);
  }
}

}  // namespace

Result<client::PaymentView> view_payment(const Call& call, const PaymentInfo& payment,
                                         const sharding::PastPayment* past) {
  if (!past) return service::PaymentViewer(call.file->core()).view(payment);
  client::PaymentView view = service::view_head(payment);
  for (const Posting& posting : book::postings_of(payment)) {
    const sharding::PastPayment::Line& line = past->lines.at(posting.account.index);
    view.postings.push_back({posting.side,
                             book::name_party(payment, view.postings.size(), line.account.text()),
                             line.ledger, line.scale, posting.amount});
  }
  return view;
}

void write_payment(Reply& reply, client::PaymentView payment, PaymentForm form) {
  using enum PaymentForm;
  const bool is_escaped = service::escape_together(payment);
  const bool has_record = !payment.postings.empty();
  const uint32_t of_record = 7 + (form == line ? 5 : 0) + (form == event ? 2 : 0) +
                             (form == with_refunded) + (payment.counterparty_group != 0 ? 2 : 0);
  reply.map(4 + (has_record ? of_record : 0) + is_escaped).text("id").text(payment.id);
  reply.text("outcome").text(payment.refusal ? code_name(*payment.refusal) : "executed");
  reply.text("position").position(payment.position);
  reply.text("time_ms").integer(payment.time_ms);
  if (has_record) write_record(reply, payment, form);
  if (is_escaped) reply.text("escaped").integer(1);
}

void write_payments(Reply& reply, std::vector<client::PaymentView> payments, PaymentForm form) {
  reply.array(payments.size());
  for (client::PaymentView& payment : payments) write_payment(reply, std::move(payment), form);
}

void write_refunded(Reply& reply, const client::PaymentView& payment) {
  if (!payment.postings.empty() && !payment.postings[0].refunded) return void(reply.nil());
  reply.array(payment.postings.size());
  for (const client::PostingView& posting : payment.postings)
    reply.text(format_amount(posting.refunded.value_or(0), posting.scale));
}

}  // namespace casbook::gateway
