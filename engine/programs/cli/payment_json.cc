#include "cli/payment_json.h"

namespace casbook::cli {

bool has_order_time(const client::PaymentView& payment) {
  constexpr uint64_t kYear1990Ms = 631'152'000'000;
  const auto [time_ms, high] = payment.user_data;
  return high == 0 && time_ms >= kYear1990Ms &&
         time_ms <= static_cast<uint64_t>(payment.time_ms + kDayMs);
}

std::vector<std::string_view> list_others(const service::PaymentDetails& payment, const client::AccountView& account) {
  // The transit account of a ledger has the postings that other groups have booked.
  const bool is_transit = account.id.starts_with(book::kTransitPrefix);
  std::vector<std::string_view> others;
  for (size_t i = 0; i < payment.postings.size(); ++i) {
    const client::PostingView& posting = payment.view.postings[i];
    const bool is_own = payment.postings[i].is_remote ? is_transit && posting.ledger == account.ledger
                                                      : posting.account == account.id;
    if (!is_own && !std::ranges::contains(others, posting.account)) others.push_back(posting.account);
  }
  return others;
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
