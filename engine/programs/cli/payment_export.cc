#include "cli/payment_export.h"

#include "base/duration.h"
#include "book/ids/retry_id.h"
#include "service/requests/request_fields.h"
#include "support/amount_text.h"
#include "support/time_text.h"

namespace casbook::cli {

PaymentExport::PaymentExport(Rows rows)
    : rows_(rows),
      table_(
          {{"payment_id"}, {"debit_account"}, {"credit_account"},  {"amount"},       {"ledger"},
           {"code"},       {"time"},          {"reference"},       {"payment_kind"}, {"related_id"},
           {"hold_ttl"},   {"link_id"},       {"postings"},        {"user_data"},    {"position"},
           {"booked_at"},  {"user"},          {"payment_options"}, {"asked_amount"}, {"retry_of"}},
          false, true) {}

void PaymentExport::describe(const service::PaymentDetails& payment, auto& row) const {
  const client::PaymentView& view = payment.view;
  const std::string position = std::to_string(view.position.value);
  row["payment_id"] = view.id;
  row["code"] = view.code;
  row["reference"] = view.reference;
  row["payment_kind"] = payment_kind_name(view.kind);
  row["position"] = position;
  row["booked_at"] = format_time(view.time_ms);
  row["user"] = view.user;
  if (const auto time = service::format_order_time(view.user_data))
    row["time"] = *time;
  else
    row["user_data"] = std::to_string(view.user_data[0]) + "_" + std::to_string(view.user_data[1]);
  if (const auto id = refused_ids_.empty() ? Code::payment_missing : PaymentId::parse(view.id))
    if (const auto refused = refused_ids_.find(id->value.canonical().text());
        refused != refused_ids_.end())
      row["retry_of"] = refused->second;
  if (!view.related.empty()) row["related_id"] = view.related;
  if (payment.linked && rows_ == Rows::all) row["link_id"] = "list-" + position;
  row["payment_options"] = service::format_flags({.keeps_hold = payment.keeps_hold,
                                                  .balanced = payment.balanced,
                                                  .closes_account = payment.closes_account});
  if (payment.ttl.count() != 0)
    row["hold_ttl"] = payment.ttl == kHoldForever ? "forever" : base::format_duration(payment.ttl);
}

bool PaymentExport::add(const service::PaymentDetails& payment) {
  const client::PaymentView& view = payment.view;
  if (view.refusal) {
    if (const auto id = PaymentId::parse(view.id);
        id && book::may_be_retried({.refusal = *view.refusal}))
      refused_ids_[book::make_retry_id(*id).value.canonical().text()] = view.id;
    return true;
  }
  const std::span postings(view.postings);
  const auto column_of = [](const client::PostingView& posting) {
    return posting.side == Side::debit ? "debit_account" : "credit_account";
  };
  // The order of postings is part of a payment's content, unless the book generated them.
  const bool is_transfer = postings.size() == 2 &&
                           (postings[0].side == Side::debit || view.kind == PaymentKind::refund) &&
                           postings[0].account != postings[1].account;
  const auto describe_posting = [&](const client::PostingView& posting, auto& row) {
    describe(payment, row);
    row[column_of(posting)] = posting.account;
    row["amount"] = format_amount(posting.amount, posting.scale);
    row["ledger"] = posting.ledger;
    if (payment.asked != 0)
      row["asked_amount"] = payment.balanced == BalancedSide::none
                                ? format_amount(payment.asked, posting.scale)
                                : format_maximum(payment.asked, posting.scale);
    if (is_transfer) row[column_of(postings[1])] = postings[1].account;
    if (!is_transfer && postings.size() > 1) row["postings"] = postings.size();
  };
  for (const client::PostingView& posting : is_transfer ? postings.first(1) : postings)
    if (!table_.add_row([&](auto& row) { describe_posting(posting, row); })) return false;
  return true;
}

}  // namespace casbook::cli
