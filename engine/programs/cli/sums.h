// Sums of amounts, which may exceed what one amount holds.
#pragma once

#include <cstdint>
#include <string>

namespace casbook::cli {

__extension__ using Sum = __int128;

// Writes it as format_amount() does.
inline std::string format_sum(Sum sum, uint32_t scale) {
  std::string text;
  for (Sum rest = sum < 0 ? -sum : sum; rest != 0 || text.size() <= scale; rest /= 10)
    text.insert(text.begin(), static_cast<char>('0' + rest % 10));
  if (scale > 0) text.insert(text.size() - scale, 1, '.');
  return sum < 0 ? "-" + text : text;
}

}  // namespace casbook::cli
