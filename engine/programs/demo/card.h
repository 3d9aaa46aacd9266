// A card payment from beginning to end: held, captured in part, refunded.
#pragma once

#include "demo/economy.h"
#include "demo/verdict.h"

namespace casbook::demo {

// Runs the steps and checks the customer's balance after each. No other process may pay meanwhile.
// Adds the answers to `acknowledged`. Together, the steps leave every balance as it was.
Claim pay_by_card(Book& book, const Economy& economy, std::vector<CardAnswer>& acknowledged);

}  // namespace casbook::demo
