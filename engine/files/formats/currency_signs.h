// Currency signs and codes that stand before or after an amount, as in "€10.00" and "10,00 EUR".
#pragma once

#include <string_view>

namespace casbook::files {

struct MarkedAmount {
  std::string_view number;
  std::string_view currency;  // empty if the amount has no known sign and no code
};

MarkedAmount split_currency(std::string_view amount);
// Does the same for a heading such as "Amount ($)", but only with the codes that have a sign.
MarkedAmount split_heading_currency(std::string_view heading);
// Returns whether a sign or a code can stand for the ledger.
bool is_currency_of(std::string_view currency, std::string_view ledger);
// Compares ASCII letters without regard to their case.
bool is_same_code(std::string_view one, std::string_view other);

}  // namespace casbook::files
