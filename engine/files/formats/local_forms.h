// Converts regional amounts and dates to the standard form, without guessing. Unrecognised text is
// returned unchanged, so that the order's parser reports the error.
#pragma once

#include <string>
#include <string_view>

#include <casbook/result.h>

namespace casbook::files {

// Returns whether the amount could be an integer or have three decimals, like 1.234 and 1,234.
bool has_two_readings(std::string_view amount);
// Describes both readings and the option that selects one.
std::string explain_two_readings(std::string_view amount);
// Returns the amount's decimal mark, '.' or ',', or 0 if it has none.
char find_decimal_mark(std::string_view amount);
// "1.480,2500" with the mark ',' becomes "1480.25": zeros beyond the scale are dropped.
std::string to_plain_amount(std::string_view amount, char mark, uint32_t scale);

// No row is paid by the further forms, such as 5 March 2027 and 5.3.27, whose year counts from
// 2000.
enum class DateForms { usual, all };

// Rewrites 31.01.2027, 1/31/2027 9:15 AM, 2027/01/31 and 20270131T091500Z as ISO 8601. `order`:
// "dmy", "mdy", or empty. bad_argument names both readings of 03/04/2026.
Result<std::string> to_iso_time(std::string_view time, std::string_view order,
                                DateForms forms = DateForms::usual);

}  // namespace casbook::files
