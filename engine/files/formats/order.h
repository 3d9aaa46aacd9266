// An order: a row of a file, which is a request or one posting of a larger one.
#pragma once

#include "service/requests/request_fields.h"

namespace casbook::files {

// Empty: not given.
struct OrderText : service::RequestText {
  std::string_view payment_id, debit_account, credit_account, amount, ledger;
  std::string_view payment_kind, link_id, postings, execution_date;
  std::string_view debit_bank, credit_bank, status, asked_amount;
  std::string_view debit_branch, credit_branch, date;
};

// The book makes the posting of a change or a void.
inline bool has_postings(PaymentKind kind) { return kind <= PaymentKind::hold; }

// Reads all but the accounts and the amount into an empty request. Returns the number of postings
// of the payment if the row is one of them, and otherwise 0. bad_argument names the part.
Result<uint32_t> parse_order_head(const OrderText& text, service::NamedRequest& into);
// Reads all of it. bad_argument also: the same account twice, a payment of zero, or an amount that
// the ledger cannot express.
Result<uint32_t> parse_order(const OrderText& text, const LedgerInfo& ledger,
                             service::NamedRequest& into);

}  // namespace casbook::files
