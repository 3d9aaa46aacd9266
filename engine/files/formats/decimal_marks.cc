#include "files/formats/decimal_marks.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/local_forms.h"

namespace casbook::files {

namespace {

// Returns the decimal mark that an amount with one reading implies, as 1,50 and 1.250.000 imply a
// comma. Returns 0 if it implies none, or is not an amount.
char find_implied_mark(std::string_view amount) {
  const char found = find_decimal_mark(amount);
  const size_t last = amount.find_last_of(".,");
  const std::string plain = to_plain_amount(amount, found, 0);
  if (last == amount.npos || plain.find_first_not_of(".0123456789") != plain.npos ||
      std::ranges::count(plain, '.') > 1)
    return 0;
  return found ? found : amount[last] == '.' ? ',' : '.';
}

}  // namespace

char DecimalMarks::find_known_mark() const {
  if (form_.decimal_mark) return form_.decimal_mark;
  if (!first_with_comma_.empty()) return first_with_point_.empty() ? ',' : '\0';
  return form_.separator == ',' || !first_with_point_.empty() ? '.' : '\0';
}

void DecimalMarks::settle(std::string& field, std::string_view ledger, uint64_t line) {
  if (const auto [number, currency] = split_currency(field);
      !currency.empty() && is_currency_of(currency, ledger))
    field = std::string(number);
  const std::string_view amount = trim_blanks(field);
  const char said = form_.decimal_mark;
  const char found = find_decimal_mark(amount);
  const auto note_first = [&](std::string& first) {
    if (first.empty()) first = base::quoted(amount) + " in line " + std::to_string(line);
  };
  if (!has_two_readings(amount)) {
    if (const char implied = find_implied_mark(amount))
      note_first(implied == ',' ? first_with_comma_ : first_with_point_);
  } else if (said) {
    if (!options_.decimal.empty() && form_.separator != 0) note_first(first_decided_);
    field = found == said ? std::string(amount) + "0" : to_plain_amount(amount, said, 0);
  } else if (first_ambiguous_.empty() && (found == '.' || form_.separator != ',')) {
    first_ambiguous_ = "line " + std::to_string(line) + ": " + explain_two_readings(amount);
  }
}

// A comma-separated file is assumed to use decimal points, unless an amount contradicts that.
Result<void> DecimalMarks::check() const {
  const bool is_point = form_.decimal_mark == '.';
  const std::string& contrary = is_point ? first_with_comma_ : first_with_point_;
  if (!first_decided_.empty() && !contrary.empty())
    return base::bad_argument(
        "--decimal " + options_.decimal + " decides the ambiguous amount " + first_decided_ +
        ", but the amount " + contrary + " implies a decimal " + (is_point ? "comma" : "point") +
        ". The ambiguous amount could be wrong by a factor of 1000. Correct the option or the "
        "file. This run paid nothing");
  if (first_ambiguous_.empty()) return {};
  if (form_.separator != ',')
    return base::bad_argument(first_ambiguous_ + ". This run paid nothing");
  if (first_with_comma_.empty()) return {};
  return base::bad_argument(first_ambiguous_ + ". The amount " + first_with_comma_ +
                            " implies a decimal comma. This run paid nothing");
}

Result<std::string> read_settled_amount(std::string_view amount, std::string_view named,
                                        uint32_t scale) {
  const char mark = find_decimal_mark(amount);
  if (const std::string_view currency = split_currency(amount).currency; !currency.empty())
    return base::bad_argument("amount " + base::quoted(amount) + " has the currency " +
                              base::quoted(currency) + ", but the row's ledger is " +
                              base::quoted(named));
  if ((mark == ',' || scale == 0) && has_two_readings(amount))
    return base::bad_argument(explain_two_readings(amount));
  return to_plain_amount(amount, mark, scale);
}

}  // namespace casbook::files
