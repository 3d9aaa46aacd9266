#include "cli/payment_json.h"

#include <span>

#include "cli/request.h"
#include "shared/balancing_text.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

const char* side_name(Side side) { return side == Side::debit ? "debit" : "credit"; }

Json posting_json(const Posting& posting, const Names::Known& account) {
  return {{"account", account.id},
          {"side", side_name(posting.side)},
          {"amount", format_amount(posting.amount, account.scale)},
          {"ledger", account.ledger}};
}

Json postings_json(std::span<const Posting> postings, const Amount* available, Names& names) {
  Json list = Json::array();
  for (size_t i = 0; i < postings.size(); ++i) {
    list.push_back(posting_json(postings[i], names.of(postings[i].account)));
    if (available && !names.hides_balance(postings[i].account))
      list.back()["available"] = names.amount(postings[i].account, available[i]);
  }
  return list;
}

// Names the account in another group in place of the transit account that stands for it.
std::string name_party(const PaymentInfo& payment, const Posting& posting, Names& names) {
  const std::string id = names.of(posting.account).id;
  return stands_for_counterparty(payment, id) ? payment.counterparty.account.value.text() : id;
}

Json user_data_json(const std::array<uint64_t, 2>& user_data) {
  return Json::array({std::to_string(user_data[0]), std::to_string(user_data[1])});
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
}

void add_terms(const PaymentInfo& payment, Names& names, Json& object) {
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

Json others_json(const PaymentInfo& payment, Account account, Names& names) {
  Json others = Json::array();
  for (const Posting& other : postings_of(payment)) {
    if (other.account.index == account.index) continue;
    const std::string name = name_party(payment, other, names);
    if (std::ranges::count(others, Json(name)) == 0) others.push_back(name);
  }
  return others;
}

bool stands_for_counterparty(const PaymentInfo& payment, std::string_view account) {
  return payment.counterparty.group != 0 && account.starts_with(book::kTransitPrefix);
}

Json payment_json(const PaymentInfo& payment, Names& names) {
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
  return object;
}

Json receipt_json(const Request& request, const Receipt& receipt, const std::string& level,
                  Names& names) {
  const Payment& payment = request.payment;
  Json object = {
      {"id", payment.id().value.text()},      {"outcome", "executed"},
      {"replayed", receipt.replayed},         {"position", std::to_string(receipt.position.value)},
      {"time", format_time(receipt.time_ms)}, {"level", level}};
  if (!payment.reference().empty()) object["reference"] = payment.reference();
  std::vector<Posting> postings(postings_of(payment).begin(), postings_of(payment).end());
  if (request.balanced != BalancedSide::none) {
    object["amount"] = receipt.moved ? Json(names.amount(postings[0].account, *receipt.moved)) : Json();
    if (!receipt.moved) return object;
    for (Posting& posting : postings) posting.amount = *receipt.moved;
  }
  const Amount* available = receipt.balances_known ? receipt.available.data() : nullptr;
  object["postings"] = postings_json(postings, available, names);
  for (const AbsentAccount& account : request.absent) {
    const Posting& posting = postings[account.posting];
    object["postings"][account.posting] =
        posting_json(posting, {account.id.value.text(), account.ledger.name, account.ledger.scale});
  }
  return object;
}

std::string postings_text(const PaymentInfo& payment, Names& names) {
  std::string text;
  const auto& postings = payment.postings;
  const auto amount_text = [&](const Posting& posting) {
    return names.amount(posting.account, posting.amount) + " " + names.of(posting.account).ledger;
  };
  const bool is_transfer = payment.posting_count == 2 && postings[0].side == Side::debit;
  if (is_transfer)
    return name_party(payment, postings[0], names) + " -> " + name_party(payment, postings[1], names) + " " +
           amount_text(postings[0]);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    text += text.empty() ? "" : ", ";
    text += side_name(postings[i].side);
    text += " " + name_party(payment, postings[i], names) + " " + amount_text(postings[i]);
  }
  return text;
}

}  // namespace casbook::cli
