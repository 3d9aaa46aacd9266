// Payments as they are printed.
#pragma once

#include <casbook/payment.h>

#include "cli/names.h"
#include "shared/output.h"

namespace casbook::cli {

struct Request;

inline std::span<const Posting> postings_of(const PaymentInfo& payment) {
  return {payment.postings.data(), payment.posting_count};
}

// Adds kind, related, linked, reference and user, each where the payment has one.
void add_particulars(const PaymentInfo& payment, Json& object);
// Returns the ids of its other accounts.
Json others_json(const PaymentInfo& payment, Account account, Names& names);
// id, outcome, position, time; code, user_data and postings where its record is known.
Json payment_json(const PaymentInfo& payment, Names& names);
// The answer to a payment that was executed: once, or now again.
Json receipt_json(const Request& request, const Receipt& receipt, const std::string& level,
                  Names& names);
// "alice -> bob 12.50 CZK"; of more than two postings each with its side.
std::string postings_text(const PaymentInfo& payment, Names& names);

}  // namespace casbook::cli
