// Payments as they are printed.
#pragma once

#include "service/requests/command_answers.h"
#include "shared/output.h"

namespace casbook::cli {

// Adds kind, related, linked, reference and user, each where the payment has one.
void add_particulars(const service::PaymentDetails& payment, Json& object);
// Adds what a balancing payment was sent with, or what a change or a partial capture has made of its
// hold.
void add_terms(const service::PaymentDetails& payment, Json& object);
// Returns the ids of its other accounts.
Json others_json(const service::PaymentDetails& payment, const client::AccountView& account);
// id, outcome, position, time; code, user_data and postings where its record is known.
Json payment_json(const service::PaymentDetails& payment);
Json posting_json(const client::PostingView& posting, std::optional<Amount> available);
Json postings_json(const service::PaymentDetails& payment);
// "alice -> bob 12.50 CZK"; of more than two postings each with its side.
std::string postings_text(const client::PaymentView& payment);

}  // namespace casbook::cli
