// Amounts, sums, sides and levels as text.
#pragma once

#include <string>

#include <casbook/account.h>
#include <casbook/payment_request.h>

namespace casbook {

inline const char* side_name(Side side) { return side == Side::debit ? "debit" : "credit"; }

inline const char* balanced_side_name(BalancedSide side) {
  if (side == BalancedSide::none) return "none";
  return side == BalancedSide::debit ? "debit" : "credit";
}

inline const char* frozen_name(Frozen frozen) {
  return std::array{"no", "debits", "credits", "both"}.at(static_cast<size_t>(frozen));
}

inline const char* level_name(Level level) { return level == Level::memory ? "memory" : "durable"; }

inline std::string format_maximum(Amount maximum, uint32_t scale) {
  return maximum == kAmountUnlimited ? "all" : format_amount(maximum, scale);
}

inline std::string format_limit(std::optional<Amount> limit, uint32_t scale) {
  return limit ? format_amount(*limit, scale) : "none";
}

// Works like parse_amount(), but accepts zero. The book decides whether a posting may have that.
inline Result<Amount> parse_posted_amount(std::string_view text, uint32_t scale) {
  auto amount = parse_signed_amount(text, scale);
  return amount && !text.starts_with('-') ? amount : parse_amount(text, scale);
}

// A sum of amounts, which may exceed what one amount holds.
__extension__ using Sum = __int128;
// Writes it as format_amount() does.
inline std::string format_sum(Sum sum, uint32_t scale) {
  if (sum == static_cast<Amount>(sum)) return format_amount(static_cast<Amount>(sum), scale);
  std::string text;
  for (Sum rest = sum < 0 ? -sum : sum; rest != 0 || text.size() <= scale; rest /= 10)
    text.insert(text.begin(), static_cast<char>('0' + rest % 10));
  if (scale > 0) text.insert(text.size() - scale, 1, '.');
  return sum < 0 ? "-" + text : text;
}

}  // namespace casbook
