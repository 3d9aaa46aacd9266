// Payments as they are printed.
#pragma once

#include <casbook/payment.h>

#include "book/posting_sums.h"
#include "cli/names.h"
#include "shared/output.h"

namespace casbook::cli {

struct Request;

using book::postings_of;

// Adds kind, related, linked, reference and user, each where the payment has one.
void add_particulars(const PaymentInfo& payment, Json& object);
// Adds what a balancing payment was sent with, or what a change or a partial capture has made of its
// hold.
void add_terms(const PaymentInfo& payment, Names& names, Json& object);
// Returns the ids of its other accounts.
Json others_json(const PaymentInfo& payment, Account account, Names& names);
// id, outcome, position, time; code, user_data and postings where its record is known.
Json payment_json(const PaymentInfo& payment, Names& names);
// The answer to a payment that was executed: once, or now again.
Json receipt_json(const Request& request, const Receipt& receipt, const std::string& level,
                  Names& names);
// "alice -> bob 12.50 CZK"; of more than two postings each with its side.
std::string postings_text(const PaymentInfo& payment, Names& names);

// Returns whether the account is the transit account that stands for one in another group.
bool stands_for_counterparty(const PaymentInfo& payment, std::string_view account);

}  // namespace casbook::cli
