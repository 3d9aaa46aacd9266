// Payments as they are printed.
#pragma once

#include <casbook/payment.h>

#include "api/payment_uses.h"
#include "book/posting_sums.h"
#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {


using book::postings_of;

// Adds kind, related, linked, reference and user, each where the payment has one.
void add_particulars(const PaymentInfo& payment, Json& object);
// Adds what a balancing payment was sent with, or what a change or a partial capture has made of its
// hold.
void add_terms(const PaymentInfo& payment, service::Names& names, Json& object);
// Returns the ids of its other accounts.
Json others_json(const PaymentInfo& payment, Account account, service::Names& names);
// id, outcome, position, time; code, user_data and postings where its record is known.
Json payment_json(const PaymentInfo& payment, service::Names& names);
// `available` may be null.
Json postings_json(std::span<const Posting> postings, const Amount* available, service::Names& names);
// Corrects that list for the postings that another group has booked, whose balances are not known.
void name_remote_parties(const PaymentInfo& payment, Json& postings);
// "alice -> bob 12.50 CZK"; of more than two postings each with its side.
std::string postings_text(const PaymentInfo& payment, service::Names& names);

}  // namespace casbook::cli
