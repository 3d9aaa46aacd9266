#include "cli/order.h"

#include <charconv>

#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"
#include "shared/time_text.h"

namespace casbook::cli {

namespace {

Error wrong(const char* part, const char* wanted, std::string_view text) {
  return base::bad_argument(std::string(part) + ": expected " + wanted + ", got " +
                            base::quoted(text));
}

template <class Id>
Result<void> parse_id(const char* part, std::string_view text, Id& into) {
  const auto id = Id::parse(text);
  if (!id) {
    // The detail begins with the word "id", which must not be repeated.
    std::string name = part;
    name = name.ends_with(" id") ? name.substr(0, name.size() - 2) : name + ": ";
    return base::bad_argument(name + id.error().detail);
  }
  into = *id;
  return {};
}

template <class Number>
bool try_parse_number(std::string_view text, Number& into) {
  const char* const end = text.data() + text.size();
  const auto [rest, failure] = std::from_chars(text.data(), end, into);
  return failure == std::errc() && rest == end;
}

Result<void> parse_user_data(const OrderText& text, Order& order) {
  if (!text.time.empty()) {
    const auto time_ms = parse_time(text.time);
    if (!time_ms)
      return wrong("time", "a date, or a date and time, like 2026-03-01T12:30:00Z", text.time);
    order.user_data[0] = static_cast<uint64_t>(*time_ms);
  }
  const std::string_view words = text.user_data;
  if (words.empty()) return {};
  const size_t bar = words.find('_');
  if (!text.time.empty() || bar == words.npos ||
      !try_parse_number(words.substr(0, bar), order.user_data[0]) ||
      !try_parse_number(words.substr(bar + 1), order.user_data[1]))
    return wrong("user data", "two whole numbers like 7_0, in a row without a time", words);
  return {};
}

Result<void> parse_kind(const OrderText& text, Order& order) {
  while (!text.payment_kind.empty() && text.payment_kind != payment_kind_name(order.kind)) {
    if (order.kind == PaymentKind::hold_expiry)
      return wrong("payment kind", "payment, hold, capture, hold_void or refund",
                   text.payment_kind);
    order.kind = static_cast<PaymentKind>(static_cast<uint8_t>(order.kind) + 1);
  }
  if (order.kind == PaymentKind::hold) {
    const auto ttl = text.hold_ttl == "forever" ? kHoldForever
                                                : base::parse_duration(std::string(text.hold_ttl));
    if (!ttl) return wrong("hold ttl", "a time like 7d or 30m, or forever", text.hold_ttl);
    order.ttl = *ttl;
  } else if (!text.hold_ttl.empty()) {
    return wrong("hold ttl", "no value unless the payment kind is hold", text.hold_ttl);
  }
  if (order.kind != PaymentKind::payment && !text.link_id.empty())
    return wrong("link id", "no value unless the payment kind is payment", text.link_id);
  if (order.kind == PaymentKind::capture || order.kind == PaymentKind::refund)
    return parse_id("related id", text.related_id, order.related);
  if (text.related_id.empty()) return {};
  return wrong("related id", "no value unless the payment kind is capture or refund",
               text.related_id);
}

Result<void> parse_accounts(const OrderText& text, Order& order) {
  const bool is_one_sided = order.postings != 0 || order.kind == PaymentKind::hold;
  const bool has_debit = order.postings == 0 || !text.debit_account.empty();
  if (has_debit)
    if (auto read = parse_id("debit account", text.debit_account, order.debit.emplace()); !read)
      return read;
  if (is_one_sided && has_debit) {
    if (text.credit_account.empty()) return {};
    return wrong("credit account", "no value in a hold or in a debit posting", text.credit_account);
  }
  if (auto read = parse_id("credit account", text.credit_account, order.credit.emplace()); !read)
    return read;
  if (order.debit != order.credit) return {};
  return base::bad_argument("credit account: expected a different account from the debit account");
}

}  // namespace

Result<Order> parse_order_head(const OrderText& text) {
  Order order;
  if (auto read = parse_id("payment id", text.payment_id, order.id); !read) return read.error();
  // A script writes 7.0 in a column that has empty cells.
  const std::string_view code =
      text.code.substr(0, text.code.size() - (text.code.ends_with(".0") ? 2 : 0));
  if (!text.code.empty() && !try_parse_number(code, order.code))
    return wrong("code", "a whole number below 2^32", text.code);
  if (auto read = parse_user_data(text, order); !read) return read.error();
  if (auto read = parse_kind(text, order); !read) return read.error();
  if (!text.postings.empty() &&
      (!try_parse_number(text.postings, order.postings) || order.postings < 2 ||
       order.postings > kPaymentPostingsMax || order.kind >= PaymentKind::hold))
    return wrong("postings", "2 to 8, or no value in a hold", text.postings);
  order.reference = text.reference;
  if (text.reference.size() > kReferenceBytesMax ||
      text.reference.find('\0') != text.reference.npos)
    return wrong("reference", "at most 140 bytes without a NUL byte", text.reference);
  return order;
}

Result<Order> parse_order(const OrderText& text, const LedgerInfo& ledger) {
  auto order = parse_order_head(text);
  if (!order || order->kind > PaymentKind::hold) return order;
  if (auto read = parse_accounts(text, *order); !read) return read.error();
  const auto amount = parse_amount(text.amount, ledger.scale);
  if (!amount) return amount.error();  // says "amount" already
  order->amount = *amount;
  return order;
}

std::optional<std::string> format_order_time(const std::array<uint64_t, 2>& user_data) {
  constexpr uint64_t kYear10000Ms = 253'402'300'800'000;
  if (user_data[1] != 0 || user_data[0] >= kYear10000Ms) return {};
  return user_data[0] == 0 ? "" : format_time(static_cast<int64_t>(user_data[0]));
}

Account handle_of(const Result<Account>& found, const LedgerInfo& ledger) {
  return {found ? found->index : Account{}.index, ledger.index};
}

Request request_of(const Order& order) {
  Request request{Payment(order.id), order.kind, order.related, order.ttl};
  request.payment.code(order.code).user_data(order.user_data[0], order.user_data[1]);
  request.payment.reference(order.reference);
  return request;
}

Result<void> add_postings(const Order& order, const LedgerInfo& ledger, const FindAccount& find,
                          Request& request) {
  for (const Side side : {Side::debit, Side::credit}) {
    const std::optional<AccountId>& id = side == Side::debit ? order.debit : order.credit;
    if (!id) continue;
    const auto found = find(*id);
    if (!found && found.error().code != Code::account_missing) return found.error();
    request.post(*id, found, ledger, side, order.amount);
  }
  return {};
}

}  // namespace casbook::cli
