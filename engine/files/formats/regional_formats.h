// Converts regional amounts and dates to the standard form, without guessing. Unrecognised text is
// returned unchanged, so that the order's parser reports the error.
#pragma once

#include <string>
#include <string_view>

#include <casbook/account.h>
#include <casbook/result.h>

#include "files/formats/payment_file.h"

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

// Decides what amounts such as 1.234 mean, by the options and the other amounts of their file.
class DecimalMarks {
 public:
  DecimalMarks(const FileForm& form, const FileOptions& options) : form_(form), options_(options) {}

  // Removes the sign of the ledger's currency, and rewrites the amount so that it needs no option.
  void settle(std::string& field, std::string_view ledger, uint64_t line);
  // Returns the decimal mark that an option or the amounts so far show, or 0.
  char find_known_mark() const;
  // Refuses the whole file with bad_argument if an amount is ambiguous and the decimal mark is
  // unknown or contradicted by another amount.
  Result<void> check() const;

 private:
  const FileForm& form_;
  const FileOptions& options_;
  // Each of these describes the first such amount with its line, or is empty.
  std::string first_with_comma_;  // It shows that this is the decimal mark, like the next one.
  std::string first_with_point_;
  std::string first_decided_;  // It has two readings, and --decimal chose one.
  std::string first_ambiguous_;
};

// Returns an amount that settle() has seen in the standard form. `named` is the ledger as the row
// writes it. Errors: bad_argument for another currency or an ambiguous amount.
Result<std::string> read_settled_amount(std::string_view amount, std::string_view named,
                                        uint32_t scale);

}  // namespace casbook::files
