#include "files/formats/order.h"

namespace casbook::files {

namespace {

Result<void> parse_kind(std::string_view text, PaymentKind& kind) {
  while (!text.empty() && text != payment_kind_name(kind)) {
    if (kind == PaymentKind::hold_change)
      return bad_word("payment kind", "payment, hold, capture, hold_change, hold_void or refund",
                      text);
    kind = static_cast<PaymentKind>(static_cast<uint8_t>(kind) + 1);
  }
  return {};
}

// The book would refuse these too, but a file is checked before any of it is paid.
Result<void> check_needed_fields(const OrderText& text, const service::NamedRequest& order) {
  const PaymentKind kind = order.terms.kind;
  if (kind == PaymentKind::hold && order.terms.ttl.count() == 0)
    return bad_word("hold ttl", "a time like 7d or 30m, or forever", text.hold_ttl);
  if (order.terms.closes_account && !order.is_balancing())
    return bad_word("payment options", "balancing before close", text.payment_options);
  if (kind != PaymentKind::payment && kind != PaymentKind::hold && order.has_own_id() &&
      text.related_id.empty())
    return bad_word("related id", "the ID of the hold or the payment", "");
  if (order.has_own_id() || text.link_id.empty()) return {};
  return base::bad_argument(
      "link id: a linked void needs a payment ID of its own, and the hold's ID as its related ID");
}

Result<void> parse_accounts(const OrderText& text, std::string_view amount,
                            service::NamedRequest& order) {
  const bool is_one_sided = !text.postings.empty() || order.terms.kind == PaymentKind::hold;
  const bool has_debit = text.postings.empty() || !text.debit_account.empty();
  if (has_debit)
    if (auto read = order.post(Side::debit, "debit account", text.debit_account, amount); !read)
      return read;
  if (is_one_sided && has_debit) {
    if (text.credit_account.empty()) return {};
    return bad_word("credit account", "no value in a hold or in a debit posting",
                    text.credit_account);
  }
  if (auto read = order.post(Side::credit, "credit account", text.credit_account, amount); !read)
    return read;
  if (!has_debit || order.postings[0].account != order.postings[1].account) return {};
  return base::bad_argument("credit account: expected a different account from the debit account");
}

// An export has what was moved as the amount, and what was requested as the asked amount.
Result<void> parse_money(const OrderText& text, uint32_t scale, service::NamedRequest& order) {
  const bool is_change = order.terms.kind == PaymentKind::hold_change;
  if (!text.asked_amount.empty() && !order.is_balancing() && !is_change)
    return bad_word("asked amount", "no value except in a balancing payment or a hold_change",
                    text.asked_amount);
  const std::string_view asked = text.asked_amount.empty() ? text.amount : text.asked_amount;
  if (is_change && asked.find_first_not_of("0.") == asked.npos) {
    if (order.terms.ttl.count() != 0) return {};
    return base::bad_argument("hold_change: expected an amount, a hold ttl or both");
  }
  if (is_change)
    order.amount = std::string(asked);
  else if (auto read = parse_accounts(text, asked, order); !read)
    return read;
  auto units = order.parse_units(asked, scale);
  if (units && *units == 0 && order.postings.size() > 1) units = parse_amount(asked, scale);
  return units ? Result<void>() : units.error();
}

}  // namespace

Result<uint32_t> parse_order_head(const OrderText& text, service::NamedRequest& into) {
  PaymentId id;
  if (auto read = parse_id("payment id", text.payment_id, id); !read) return read.error();
  id.value.mark_from_file();
  std::construct_at(&into.payment, id);
  if (auto read = parse_kind(text.payment_kind, into.terms.kind); !read) return read.error();
  if (auto read = service::parse_fields(text, into); !read) return read.error();
  if (auto whole = check_needed_fields(text, into); !whole) return whole.error();
  // The expiry in an export is applied as a void, and neither has fields of its own.
  if (!into.has_own_id()) into = service::NamedRequest(PaymentKind::hold_void, id);
  const uint32_t postings = parse_integer<uint32_t>(text.postings).value_or(0);
  if (!text.postings.empty() &&
      (postings < 2 || postings > kPaymentPostingsMax || into.terms.kind >= PaymentKind::hold))
    return bad_word("postings", "2 to 8, or no value in a hold", text.postings);
  return postings;
}

Result<uint32_t> parse_order(const OrderText& text, const LedgerInfo& ledger,
                             service::NamedRequest& into) {
  auto postings = parse_order_head(text, into);
  into.ledger = ledger.name;
  if (postings && into.terms.kind != PaymentKind::hold_void)
    if (auto read = parse_money(text, ledger.scale, into); !read) postings = read.error();
  return postings;
}

}  // namespace casbook::files
