// An order: a payment from one account to another, or one posting of a larger one, from text.
#pragma once

#include <string_view>

#include "cli/request.h"

namespace casbook::cli {

// Empty: not given.
struct OrderText {
  std::string_view payment_id, debit_account, credit_account, amount, ledger;
  std::string_view code, time, reference;
  std::string_view payment_kind, related_id, hold_ttl, link_id, postings, user_data, execution_date;
  std::string_view debit_bank, credit_bank, status;
  std::string_view payment_options, asked_amount;
};

struct Order {
  PaymentId id;
  std::optional<AccountId> debit, credit;
  Amount amount = 0;
  uint32_t code = 0;
  uint32_t postings = 0;  // of its payment, where this is one of them
  // The time of the order is the first word, in milliseconds since 1970.
  std::array<uint64_t, 2> user_data{};
  std::string_view reference;  // into the text
  PaymentKind kind = PaymentKind::payment;
  PaymentId related;
  std::chrono::milliseconds ttl{};
  // These three are as in PaymentTerms.
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;

  bool has_own_id() const { return book::has_own_id(kind, related); }
  // The book makes the posting of a change or a void.
  bool has_postings() const { return kind <= PaymentKind::hold; }
};

// Reads all but accounts and amount. bad_argument names the part.
Result<Order> parse_order_head(const OrderText& text);
// Reads all of it. bad_argument also: the same account twice, an amount that is not above zero or
// has more decimals than the ledger.
Result<Order> parse_order(const OrderText& text, const LedgerInfo& ledger);
// Returns the text of OrderText::payment_options for a recorded payment.
std::string format_order_options(const PaymentInfo& payment);
// Returns the time that user data says, "" for none; nothing where it is no time.
std::optional<std::string> format_order_time(const std::array<uint64_t, 2>& user_data);

// How the book is to judge an account that was asked for in `ledger`: one that was not found
// becomes a handle that is none, one of another ledger keeps the ledger asked for. So the book
// itself answers, and in its order of precedence: first whether the id was paid before.
Account handle_of(const Result<Account>& found, const LedgerInfo& ledger);

// Returns it without postings.
Request request_of(const Order& order);
using FindAccount = std::function<Result<Account>(const AccountId&)>;
// Errors: those of `find` but account_missing.
Result<void> add_postings(const Order& order, const LedgerInfo& ledger, const FindAccount& find,
                          Request& request);

}  // namespace casbook::cli
