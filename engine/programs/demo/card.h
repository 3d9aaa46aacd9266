// A card payment from beginning to end: held, captured in part, refunded.
#pragma once

#include "demo/economy.h"
#include "demo/verdict.h"

namespace casbook::demo {

// Pays it, and compares the customer's balance after each step. No other process pays meanwhile.
Claim pay_by_card(Book& book, const Economy& economy);

}  // namespace casbook::demo
