#include "cli/payment_json.h"

#include <span>

#include "support/amount_text.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

Json user_data_json(const std::array<uint64_t, 2>& user_data) {
  return Json::array({std::to_string(user_data[0]), std::to_string(user_data[1])});
}

// The user data may as well be a number of the payer's own, so only a plausible time counts.
bool has_order_time(const PaymentInfo& payment) {
  constexpr uint64_t kYear1990Ms = 631'152'000'000;
  const auto [time_ms, high] = payment.user_data;
  return high == 0 && time_ms >= kYear1990Ms &&
         time_ms <= static_cast<uint64_t>(payment.time_ms + kDayMs);
}

}  // namespace

void add_particulars(const PaymentInfo& payment, Json& object) {
  if (payment.kind != PaymentKind::payment) object["kind"] = payment_kind_name(payment.kind);
  if (payment.related != PaymentId{}) object["related"] = payment.related.value.text();
  if (payment.linked) object["linked"] = true;
  if (payment.counterparty.group != 0) {
    object["counterparty"] = payment.counterparty.account.value.text();
    object["counterparty_group"] = payment.counterparty.group;
  }
  if (!payment.reference().empty()) object["reference"] = payment.reference();
  if (!payment.user().empty()) object["user"] = payment.user();
  if (has_order_time(payment))
    object["ordered_at"] = format_time(static_cast<int64_t>(payment.user_data[0]));
}

void add_terms(const PaymentInfo& payment, service::Names& names, Json& object) {
  if (payment.balanced != BalancedSide::none) {
    object["balancing"] = balanced_side_name(payment.balanced);
    object["maximum"] = format_maximum(payment.asked, names.of(payment.postings[0].account).scale);
    object["closes_account"] = payment.closes_account;
  }
  if (payment.keeps_hold) object["partial"] = true;
  const HoldEffect& hold = payment.hold;
  if ((payment.kind != PaymentKind::hold_change && !payment.keeps_hold) || hold.account == Account{})
    return;
  object["hold_amount"] = names.amount(hold.account, hold.amount);
  object["hold_captured"] = names.amount(hold.account, hold.captured);
}

Json others_json(const PaymentInfo& payment, Account account, service::Names& names) {
  Json others = Json::array();
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    if (payment.postings[i].account.index == account.index) continue;
    const std::string name = names.party(payment, i);
    if (std::ranges::count(others, Json(name)) == 0) others.push_back(name);
  }
  return others;
}

Json payment_json(const PaymentInfo& payment, service::Names& names) {
  Json object = {{"id", payment.id.value.text()},
                 {"outcome", payment.executed ? "executed" : code_name(payment.refusal)},
                 {"position", std::to_string(payment.position.value)},
                 {"time", format_time(payment.time_ms)},
                 {"record_held", payment.record_held}};
  if (!payment.record_held) return object;
  add_particulars(payment, object);
  add_terms(payment, names, object);
  object["code"] = payment.code;
  object["user_data"] = user_data_json(payment.user_data);
  const std::span postings(payment.postings.data(), payment.posting_count);
  const Amount* available = payment.executed ? payment.available.data() : nullptr;
  object["postings"] = postings_json(postings, available, names);
  name_remote_parties(payment, object["postings"]);
  return object;
}

void name_remote_parties(const PaymentInfo& payment, Json& postings) {
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    if (!book::is_booked_elsewhere(payment, i)) continue;
    postings[i]["account"] = payment.remote_accounts[i].data();
    postings[i].erase("available");
  }
}

Json postings_json(std::span<const Posting> postings, const Amount* available, service::Names& names) {
  Json list = Json::array();
  for (size_t i = 0; i < postings.size(); ++i) {
    const service::Names::Known& account = names.of(postings[i].account);
    list.push_back({{"account", account.id},
                    {"side", side_name(postings[i].side)},
                    {"amount", format_amount(postings[i].amount, account.scale)},
                    {"ledger", account.ledger}});
    if (available && !names.hides_balance(postings[i].account))
      list.back()["available"] = names.amount(postings[i].account, available[i]);
  }
  return list;
}

std::string postings_text(const PaymentInfo& payment, service::Names& names) {
  std::string text;
  const auto& postings = payment.postings;
  const auto amount_text = [&](const Posting& posting) {
    return names.amount(posting.account, posting.amount) + " " + names.of(posting.account).ledger;
  };
  const bool is_transfer = payment.posting_count == 2 && postings[0].side == Side::debit;
  if (is_transfer)
    return names.party(payment, 0) + " -> " + names.party(payment, 1) + " " +
           amount_text(postings[0]);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    text += text.empty() ? "" : ", ";
    text += side_name(postings[i].side);
    text += " " + names.party(payment, i) + " " + amount_text(postings[i]);
  }
  return text;
}

}  // namespace casbook::cli
