// Payments as they are printed. An `Object` is a Json or a JsonText, and `object` may also be a Table.
#pragma once

#include "service/requests/command_answers.h"
#include "shared/output.h"
#include "support/time_text.h"

namespace casbook::cli {

// The user data may as well be a number of the payer's own, so only a plausible time counts.
bool has_order_time(const client::PaymentView& payment);
// Returns the IDs of its other accounts, which point into the payment.
std::vector<std::string_view> list_others(const service::PaymentDetails& payment, const client::AccountView& account);
// "alice -> bob 12.50 CZK"; of more than two postings each with its side.
std::string postings_text(const client::PaymentView& payment);

// Adds related, linked, reference and user, each where the payment has one.
void add_particulars(const service::PaymentDetails& payment, auto& object) {
  const client::PaymentView& view = payment.view;
  if (!view.related.empty()) object["related"] = view.related;
  if (payment.linked) object["linked"] = true;
  if (view.counterparty_group != 0) {
    object["counterparty"] = view.counterparty;
    object["counterparty_group"] = view.counterparty_group;
  }
  if (!view.reference.empty()) object["reference"] = view.reference;
  if (!view.user.empty()) object["user"] = view.user;
  if (has_order_time(view))
    object["ordered_at"] = format_time(static_cast<int64_t>(view.user_data[0]));
}

// Adds what a balancing payment was sent with, or what a change or a partial capture has made of its
// hold.
void add_terms(const service::PaymentDetails& payment, auto& object) {
  if (payment.balanced != BalancedSide::none && payment.has_record()) {
    object["balancing"] = balanced_side_name(payment.balanced);
    object["maximum"] = format_maximum(payment.asked, payment.view.postings[0].scale);
    object["closes_account"] = payment.closes_account;
  }
  if (payment.keeps_hold) object["partial"] = true;
  const auto& hold = payment.hold;
  if ((payment.view.kind != PaymentKind::hold_change && !payment.keeps_hold) || !hold) return;
  object["hold_amount"] = format_amount(hold->amount, hold->scale);
  object["hold_captured"] = format_amount(hold->captured, hold->scale);
}

template <class Object = Json>
Object posting_json(const client::PostingView& posting, std::optional<Amount> available) {
  Object object;
  object["account"] = posting.account;
  object["side"] = side_name(posting.side);
  object["amount"] = format_amount(posting.amount, posting.scale);
  object["ledger"] = posting.ledger;
  if (available) object["available"] = format_amount(*available, posting.scale);
  return object;
}

template <class Object = Json>
Object postings_json(const service::PaymentDetails& payment) {
  Object list = Object::array();
  for (size_t i = 0; i < payment.postings.size(); ++i)
    list.push_back(posting_json<Object>(payment.view.postings[i], payment.postings[i].available));
  return list;
}

// Has the code, the user data and the postings only if the record is known.
template <class Object = Json>
Object payment_json(const service::PaymentDetails& payment) {
  const client::PaymentView& view = payment.view;
  Object object;
  object["id"] = view.id;
  object["outcome"] = view.refusal ? code_name(*view.refusal) : "executed";
  object["position"] = std::to_string(view.position.value);
  object["time"] = format_time(view.time_ms);
  object["record_held"] = payment.has_record();
  if (!payment.has_record()) return object;
  if (view.kind != PaymentKind::payment) object["kind"] = payment_kind_name(view.kind);
  add_particulars(payment, object);
  add_terms(payment, object);
  object["code"] = view.code;
  object["user_data"] = std::array{std::to_string(view.user_data[0]), std::to_string(view.user_data[1])};
  object["postings"] = postings_json<Object>(payment);
  return object;
}

}  // namespace casbook::cli
