#include "files/formats/regional_formats.h"

#include <algorithm>
#include <cstdio>
#include <ctime>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"

namespace casbook::files {
namespace {

std::string_view take_number(std::string_view& text) {
  size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9') ++count;
  const std::string_view digits = text.substr(0, count);
  text.remove_prefix(count);
  return digits;
}

bool try_take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// Appends the remaining digit groups of the integer part. Also accepts Indian groups of two.
bool try_take_groups(std::string_view& text, char mark, std::string& whole) {
  for (const std::string_view gap : {".", ",", " ", "'", "’", "\u00a0", "\u202f", "\u2009"}) {
    if (gap[0] == mark || !text.starts_with(gap)) continue;
    if (whole.size() > 3 || whole.starts_with('0')) return false;
    std::string_view group;
    while (try_take_prefix(text, gap)) {
      const bool may_be_two = gap == "," && group.size() != 3;
      group = take_number(text);
      if (group.size() != 3 && !(group.size() == 2 && may_be_two)) return false;
      whole += group;
    }
    return group.size() == 3;
  }
  return true;
}

std::string two_digits(std::string_view digits) {
  return (digits.size() == 1 ? "0" : "") + std::string(digits);
}

// Rewrites " 9:15 PM" and "T091500Z".
std::string to_iso_clock(std::string_view text) {
  if (!try_take_prefix(text, ", ") && !try_take_prefix(text, " ") && !try_take_prefix(text, "T"))
    return std::string(text);
  std::string hours = two_digits(take_number(text));
  const bool is_pm = text.ends_with(" PM");
  if ((is_pm || text.ends_with(" AM")) && hours.size() == 2 && hours <= "12") {
    hours = two_digits(std::to_string(std::stoi(hours) % 12 + (is_pm ? 12 : 0)));
    text.remove_suffix(3);
  }
  if (hours.size() == 6) hours.insert(4, 1, ':');
  if (hours.size() >= 4) hours.insert(2, 1, ':');
  return "T" + hours.append(text);
}

// Returns "" unless the text is a date with the English name of its month.
std::string read_named_month(std::string_view text) {
  if (text.size() > std::size("September 30, 2027")) return "";
  const std::string date(text);
  for (const char* form : {"%d %b %Y", "%d-%b-%Y", "%b %d, %Y", "%b %d %Y"}) {
    tm day{};
    const char* const end = strptime(date.c_str(), form, &day);
    if (!end || *end != '\0') continue;
    const int year = day.tm_year + 1900;
    return std::to_string(year < 100 ? year + 2000 : year) + "-" +
           two_digits(std::to_string(day.tm_mon + 1)) + "-" +
           two_digits(std::to_string(day.tm_mday));
  }
  return "";
}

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

bool has_two_readings(std::string_view amount) {
  try_take_prefix(amount, "+");
  const std::string_view whole = take_number(amount);
  return !whole.empty() && whole.size() <= 3 && whole[0] != '0' &&
         (try_take_prefix(amount, ".") || try_take_prefix(amount, ",")) &&
         take_number(amount).size() == 3 && amount.empty();
}

std::string explain_two_readings(std::string_view amount) {
  const char mark = find_decimal_mark(amount);
  const auto option = [](bool is_point) {
    return is_point ? " (--decimal point)" : " (--decimal comma)";
  };
  return "amount " + base::quoted(amount) + " is ambiguous: " + to_plain_amount(amount, 0, 3) +
         " with a thousands separator" + option(mark != '.') + ", or " +
         to_plain_amount(amount, mark, 3) + " with three decimals" + option(mark == '.');
}

char find_decimal_mark(std::string_view amount) {
  const size_t last = amount.find_last_of(".,");
  return last == amount.npos || amount.find(amount[last]) != last ? '\0' : amount[last];
}

std::string to_plain_amount(std::string_view amount, char mark, uint32_t scale) {
  std::string_view rest = amount;
  try_take_prefix(rest, "+");
  std::string plain(take_number(rest));
  if (plain.empty() || !try_take_groups(rest, mark, plain)) return std::string(amount);
  if (rest.empty()) return plain;
  std::string_view decimals = mark && try_take_prefix(rest, {&mark, 1}) ? take_number(rest) : "";
  if (decimals.empty() || !rest.empty()) return std::string(amount);
  while (decimals.size() > scale && decimals.ends_with('0')) decimals.remove_suffix(1);
  if (!decimals.empty()) plain.append(".").append(decimals);
  return plain;
}

Result<std::string> to_iso_time(std::string_view time, std::string_view order, DateForms forms) {
  if (forms == DateForms::all)
    if (std::string named = read_named_month(time); !named.empty()) return named;
  std::string_view rest = time;
  const auto date = [](std::string_view year, std::string_view month, std::string_view day) {
    return std::string(year) + "-" + two_digits(month) + "-" + two_digits(day);
  };
  const std::string_view first = take_number(rest), gap = rest.substr(0, 1);
  if (first.size() == 8)
    return date(first.substr(0, 4), first.substr(4, 2), first.substr(6)) + to_iso_clock(rest);
  if (first.empty() || (gap != "." && gap != "/" && gap != "-")) return std::string(time);
  const std::string_view second = try_take_prefix(rest, gap) ? take_number(rest) : "";
  const std::string_view third = try_take_prefix(rest, gap) ? take_number(rest) : "";
  if (first.size() == 4) return date(first, second, third) + to_iso_clock(rest);
  const bool is_short = forms == DateForms::all && third.size() == 2 && gap != "-";
  if (third.size() != 4 && !is_short) return std::string(time);
  const std::string year = (is_short ? "20" : "") + std::string(third);
  const std::string day_first = date(year, second, first);
  const std::string month_first = date(year, first, second);
  if (order.empty() && (gap == "." || two_digits(first) > "12" || day_first == month_first))
    order = "dmy";
  if (order.empty() && two_digits(second) <= "12")
    return base::bad_argument("date " + base::quoted(time) + " is ambiguous: " + day_first +
                              " with the day first (--dates dmy), or " + month_first +
                              " with the month first (--dates mdy)");
  return (order == "dmy" ? day_first : month_first) + to_iso_clock(rest);
}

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
