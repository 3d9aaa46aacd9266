#include "cli/payment_json.h"

#include "support/amount_text.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

Json user_data_json(const std::array<uint64_t, 2>& user_data) {
  return Json::array({std::to_string(user_data[0]), std::to_string(user_data[1])});
}

// The user data may as well be a number of the payer's own, so only a plausible time counts.
bool has_order_time(const client::PaymentView& payment) {
  constexpr uint64_t kYear1990Ms = 631'152'000'000;
  const auto [time_ms, high] = payment.user_data;
  return high == 0 && time_ms >= kYear1990Ms &&
         time_ms <= static_cast<uint64_t>(payment.time_ms + kDayMs);
}

}  // namespace

void add_particulars(const service::PaymentDetails& payment, Json& object) {
  const client::PaymentView& view = payment.view;
  if (view.kind != PaymentKind::payment) object["kind"] = payment_kind_name(view.kind);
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

void add_terms(const service::PaymentDetails& payment, Json& object) {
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

Json others_json(const service::PaymentDetails& payment, const client::AccountView& account) {
  // The transit account of a ledger has the postings that other groups have booked.
  const bool is_transit = account.id.starts_with(book::kTransitPrefix);
  Json others = Json::array();
  for (size_t i = 0; i < payment.postings.size(); ++i) {
    const client::PostingView& posting = payment.view.postings[i];
    const bool is_own = payment.postings[i].is_remote ? is_transit && posting.ledger == account.ledger
                                                      : posting.account == account.id;
    if (!is_own && std::ranges::count(others, Json(posting.account)) == 0) others.push_back(posting.account);
  }
  return others;
}

Json payment_json(const service::PaymentDetails& payment) {
  const client::PaymentView& view = payment.view;
  Json object = {{"id", view.id},
                 {"outcome", view.refusal ? code_name(*view.refusal) : "executed"},
                 {"position", std::to_string(view.position.value)},
                 {"time", format_time(view.time_ms)},
                 {"record_held", payment.has_record()}};
  if (!payment.has_record()) return object;
  add_particulars(payment, object);
  add_terms(payment, object);
  object["code"] = view.code;
  object["user_data"] = user_data_json(view.user_data);
  object["postings"] = postings_json(payment);
  return object;
}

Json posting_json(const client::PostingView& posting, std::optional<Amount> available) {
  Json object = {{"account", posting.account},
                 {"side", side_name(posting.side)},
                 {"amount", format_amount(posting.amount, posting.scale)},
                 {"ledger", posting.ledger}};
  if (available) object["available"] = format_amount(*available, posting.scale);
  return object;
}

Json postings_json(const service::PaymentDetails& payment) {
  Json list = Json::array();
  for (size_t i = 0; i < payment.postings.size(); ++i)
    list.push_back(posting_json(payment.view.postings[i], payment.postings[i].available));
  return list;
}

std::string postings_text(const client::PaymentView& payment) {
  const auto& postings = payment.postings;
  const auto amount_text = [](const client::PostingView& posting) {
    return format_amount(posting.amount, posting.scale) + " " + posting.ledger;
  };
  const bool is_transfer = postings.size() == 2 && postings[0].side == Side::debit;
  if (is_transfer)
    return postings[0].account + " -> " + postings[1].account + " " + amount_text(postings[0]);
  std::string text;
  for (const client::PostingView& posting : postings) {
    text += text.empty() ? "" : ", ";
    text += side_name(posting.side);
    text += " " + posting.account + " " + amount_text(posting);
  }
  return text;
}

}  // namespace casbook::cli
