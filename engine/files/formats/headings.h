// Headings that say where a row's money goes, or whether it is to be paid today.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/payment.h>

namespace casbook::files {

// Returns the letters and digits of a heading in lower case, so "Payment ID" equals "payment_id".
std::string simplify_heading(std::string_view heading);

// Returns the places of headings like "Beneficiary IBAN". With `takes_bare`, also those that name
// no party, like "IBAN".
std::vector<size_t> find_account_headings(std::span<const std::string> headings, Side side,
                                          bool takes_bare);
// Returns the places of headings like "Payee sort code", national codes before BICs. A heading that
// names no party is the payee's.
std::vector<size_t> find_bank_headings(std::span<const std::string> headings, Side side);

// Returns the places of the headings under which payout templates have the payee's account, and the
// text for the payee.
std::vector<size_t> find_payout_payee_headings(std::span<const std::string> headings);
std::vector<size_t> find_payout_text_headings(std::span<const std::string> headings);

// Returns whether the column may hold a currency, like "sourceCurrency".
bool is_currency_heading(std::string_view heading);
// Returns whether the column may hold the day on which the row is to be paid, like "Value date".
bool is_payment_date_heading(std::string_view heading);
// Returns whether the column may hold a status or something else, like "State".
bool is_state_heading(std::string_view heading);

bool is_row_number_heading(std::string_view heading);
// Returns whether a column of dates with this heading says when to pay, like "Scheduled for".
bool is_due_heading(std::string_view heading);
// Returns whether the heading has a word for a bank or its code.
bool mentions_bank(std::string_view heading);

}  // namespace casbook::files
