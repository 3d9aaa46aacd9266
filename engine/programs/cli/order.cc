#include "cli/order.h"

#include <charconv>

#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"
#include "shared/balancing_text.h"
#include "support/time_text.h"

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

Result<void> parse_ttl(const OrderText& text, Order& order) {
  const bool is_change = order.kind == PaymentKind::hold_change;
  if (text.hold_ttl.empty() && order.kind != PaymentKind::hold) return {};
  if (order.kind != PaymentKind::hold && !is_change)
    return wrong("hold ttl", "no value unless the payment kind is hold or hold_change", text.hold_ttl);
  const auto ttl =
      text.hold_ttl == "forever" ? kHoldForever : base::parse_duration(std::string(text.hold_ttl));
  if (!ttl || (is_change && ttl->count() == 0))
    return wrong("hold ttl", "a time like 7d or 30m, or forever", text.hold_ttl);
  order.ttl = *ttl;
  return {};
}

Result<void> parse_kind(const OrderText& text, Order& order) {
  while (!text.payment_kind.empty() && text.payment_kind != payment_kind_name(order.kind)) {
    if (order.kind == PaymentKind::hold_change)
      return wrong("payment kind", "payment, hold, capture, hold_change, hold_void or refund",
                   text.payment_kind);
    order.kind = static_cast<PaymentKind>(static_cast<uint8_t>(order.kind) + 1);
  }
  if (auto read = parse_ttl(text, order); !read) return read;
  const bool is_void = order.kind == PaymentKind::hold_void;
  const bool is_related = order.kind == PaymentKind::refund || book::is_step_of_hold(order.kind);
  if (is_related && !(is_void && text.related_id.empty()))
    return parse_id("related id", text.related_id, order.related);
  if (!text.related_id.empty())
    return wrong("related id", "no value unless the payment kind is capture, hold_change, hold_void or refund",
                 text.related_id);
  if (order.has_own_id() || text.link_id.empty()) return {};
  return base::bad_argument(
      "link id: a linked void needs a payment ID of its own, and the hold's ID as its related ID");
}

// The texts of OrderText::payment_options.
struct OrderOptions {
  std::string_view text;
  PaymentKind kind;
  bool keeps_hold;
  BalancedSide balanced;
  bool closes_account;
};
constexpr OrderOptions kOrderOptions[] = {
    {"partial", PaymentKind::capture, true, BalancedSide::none, false},
    {"balancing", PaymentKind::payment, false, BalancedSide::debit, false},
    {"balancing close", PaymentKind::payment, false, BalancedSide::debit, true},
    {"balancing_credit", PaymentKind::payment, false, BalancedSide::credit, false},
    {"balancing_credit close", PaymentKind::payment, false, BalancedSide::credit, true}};

Result<void> parse_options(const OrderText& text, Order& order) {
  if (text.payment_options.empty()) return {};
  const auto* const options = std::ranges::find(kOrderOptions, text.payment_options, &OrderOptions::text);
  if (options == std::end(kOrderOptions) || options->kind != order.kind)
    return wrong("payment options",
                 "partial in a capture, or in a payment balancing or balancing_credit, which close may follow",
                 text.payment_options);
  order.keeps_hold = options->keeps_hold;
  order.balanced = options->balanced;
  order.closes_account = options->closes_account;
  return {};
}

// An export has what was moved as the amount, and what was requested as the asked amount.
Result<Amount> parse_order_amount(const OrderText& text, const Order& order, uint32_t scale) {
  const bool is_change = order.kind == PaymentKind::hold_change;
  if (order.balanced == BalancedSide::none && !is_change) {
    if (text.asked_amount.empty()) return parse_amount(text.amount, scale);
    return wrong("asked amount", "no value except in a balancing payment or a hold_change", text.asked_amount);
  }
  const std::string_view asked = text.asked_amount.empty() ? text.amount : text.asked_amount;
  if (!is_change) return parse_maximum(asked, scale);
  const bool keeps_amount = asked.find_first_not_of("0.") == asked.npos;
  if (keeps_amount && order.ttl.count() == 0)
    return base::bad_argument("hold_change: expected an amount, a hold ttl or both");
  return keeps_amount ? 0 : parse_amount(asked, scale);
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
  if (auto read = parse_options(text, order); !read) return read.error();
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
  if (!order || (!order->has_postings() && order->kind != PaymentKind::hold_change)) return order;
  if (order->has_postings())
    if (auto read = parse_accounts(text, *order); !read) return read.error();
  const auto amount = parse_order_amount(text, *order, ledger.scale);
  if (!amount) return amount.error();  // says "amount" already
  order->amount = *amount;
  return order;
}

std::string format_order_options(const PaymentInfo& payment) {
  for (const OrderOptions& options : kOrderOptions)
    if (options.keeps_hold == payment.keeps_hold && options.balanced == payment.balanced &&
        options.closes_account == payment.closes_account)
      return std::string(options.text);
  return {};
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
  request.keeps_hold = order.keeps_hold;
  request.balanced = order.balanced;
  request.closes_account = order.closes_account;
  return request;
}

Result<void> add_postings(const Order& order, const LedgerInfo& ledger, const FindAccount& find,
                          Request& request) {
  if (order.kind == PaymentKind::hold_change && order.amount != 0) {
    request.amount = order.amount;
    request.amount_ledger = ledger.name;
  }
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
