// The words for the terms of a balancing payment, which the command and the gateway share.
#pragma once

#include <string>

#include <casbook/payment_request.h>

namespace casbook::cli {

inline const char* balanced_side_name(BalancedSide side) {
  if (side == BalancedSide::none) return "none";
  return side == BalancedSide::debit ? "debit" : "credit";
}

inline std::string format_maximum(Amount maximum, uint32_t scale) {
  return maximum == kAmountUnlimited ? "all" : format_amount(maximum, scale);
}

inline Result<Amount> parse_maximum(std::string_view text, uint32_t scale) {
  return text == "all" ? kAmountUnlimited : parse_amount(text, scale);
}

}  // namespace casbook::cli
