#include "cli/payment_export.h"

#include "base/duration.h"
#include "book/ids/retry_id.h"
#include "cli/payment_json.h"
#include "service/requests/request_fields.h"
#include "support/amount_text.h"
#include "support/time_text.h"

namespace casbook::cli {

PaymentExport::PaymentExport(service::Names names, Rows rows)
    : rows_(rows),
      names_(std::move(names)),
      table_(
          {{"payment_id"}, {"debit_account"}, {"credit_account"},  {"amount"},       {"ledger"},
           {"code"},       {"time"},          {"reference"},       {"payment_kind"}, {"related_id"},
           {"hold_ttl"},   {"link_id"},       {"postings"},        {"user_data"},    {"position"},
           {"booked_at"},  {"user"},          {"payment_options"}, {"asked_amount"}, {"retry_of"}},
          false, true) {}

Json PaymentExport::describe(const PaymentInfo& payment) const {
  const std::string position = std::to_string(payment.position.value);
  Json row = {{"payment_id", payment.id.value.text()},
              {"code", payment.code},
              {"reference", payment.reference()},
              {"payment_kind", payment_kind_name(payment.kind)},
              {"position", position},
              {"booked_at", format_time(payment.time_ms)},
              {"user", payment.user()}};
  if (const auto time = service::format_order_time(payment.user_data))
    row["time"] = *time;
  else
    row["user_data"] =
        std::to_string(payment.user_data[0]) + "_" + std::to_string(payment.user_data[1]);
  if (const auto refused = refused_ids_.find(payment.id.value.canonical().text());
      refused != refused_ids_.end())
    row["retry_of"] = refused->second;
  if (book::is_given(payment.related)) row["related_id"] = payment.related.value.text();
  if (payment.linked && rows_ == Rows::all) row["link_id"] = "list-" + position;
  row["payment_options"] = service::format_flags(book::terms_of(payment));
  if (payment.ttl.count() != 0)
    row["hold_ttl"] = payment.ttl == kHoldForever ? "forever" : base::format_duration(payment.ttl);
  return row;
}

bool PaymentExport::add(const PaymentInfo& payment) {
  if (book::may_be_retried(payment))
    refused_ids_[book::make_retry_id(payment.id).value.canonical().text()] =
        payment.id.value.text();
  if (!payment.executed) return true;
  const auto postings = postings_of(payment);
  const auto column_of = [](const Posting& posting) {
    return posting.side == Side::debit ? "debit_account" : "credit_account";
  };
  // The order of postings is part of a payment's content, unless the book generated them.
  const bool is_transfer =
      postings.size() == 2 &&
      (postings[0].side == Side::debit || payment.kind == PaymentKind::refund) &&
      postings[0].account.index != postings[1].account.index;
  for (const Posting& posting : is_transfer ? postings.first(1) : postings) {
    Json row = describe(payment);
    row[column_of(posting)] = names_.party(payment, &posting - postings.data());
    row["amount"] = names_.amount(posting.account, posting.amount);
    row["ledger"] = names_.of(posting.account).ledger;
    if (payment.asked != 0)
      row["asked_amount"] = payment.balanced == BalancedSide::none
                                ? names_.amount(posting.account, payment.asked)
                                : format_maximum(payment.asked, names_.of(posting.account).scale);
    if (is_transfer) row[column_of(postings[1])] = names_.party(payment, 1);
    if (!is_transfer && postings.size() > 1) row["postings"] = postings.size();
    if (!table_.add(row)) return false;
  }
  return true;
}

}  // namespace casbook::cli
