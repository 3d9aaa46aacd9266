#include "files/formats/regional_formats.h"

#include <algorithm>
#include <ctime>
#include <format>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "support/time_text.h"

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

std::string join_date(std::string_view year, std::string_view month, std::string_view day) {
  return std::string(year) + "-" + two_digits(month) + "-" + two_digits(day);
}

// Reads a date with the English name of its month, or with a year of two digits.
std::string read_other_date(std::string_view text, std::string_view order) {
  constexpr std::pair<std::string_view, const char*> kForms[] = {
      {"", "%d %b %Y"},     {"", "%d-%b-%Y"},      {"", "%b %d, %Y"},  {"", "%b %d %Y"},
      {"", "%a, %d %b %Y"}, {"", "%a, %b %d, %Y"}, {"", "%d-%b-%y"},   {"", "%d %b %y"},
      {"dmy", "%d/%m/%y"},  {"mdy", "%m/%d/%y"},   {"ymd", "%y/%m/%d"}};
  std::string date(text);
  // The forms of three numbers also stand for those with dots and hyphens.
  const std::span numbers(date.data(),
                          std::min(date.find_first_not_of("0123456789.-"), date.size()));
  if (numbers.size() >= std::size("1.1.2"))
    std::ranges::replace_if(numbers, [](char c) { return c == '.' || c == '-'; }, '/');
  for (const auto& [own_order, form] : kForms) {
    tm day{};
    const char* const end =
        own_order.empty() || own_order == order ? strptime(date.c_str(), form, &day) : nullptr;
    if (!end || day.tm_year < 0 || (*end != '\0' && *end != ' ' && *end != ',')) continue;
    return std::format("{}-{:02}-{:02}{}", day.tm_year + 1900, day.tm_mon + 1, day.tm_mday,
                       to_iso_clock(end));
  }
  return "";
}

// Removes the sign of -5, 5-, €-5 or (5), and returns whether the amount had one.
bool take_minus(std::string& amount) {
  if (amount.starts_with('(') && amount.ends_with(')')) {
    amount = amount.substr(1, amount.size() - 2);
    return true;
  }
  for (const std::string_view minus : {"-", "\u2212"}) {
    const size_t at = amount.find(minus);
    if (at == amount.npos) continue;
    const bool is_inside =
        amount.find_first_of("0123456789") < at && at + minus.size() != amount.size();
    if (is_inside) return false;
    amount.erase(at, minus.size());
    return true;
  }
  return false;
}

// Returns the amount with its sign and a decimal point. `currency` gets what stands beside it.
std::optional<std::string> read_number(std::string_view cell, std::string_view format,
                                       uint32_t scale, std::string& currency) {
  const char mark = format == "comma" ? ',' : '.';
  if (auto plain = to_plain_amount(cell, mark, scale)) return plain;
  std::string text(cell);
  const bool is_negative = take_minus(text);
  const MarkedAmount marked = split_currency(trim_blanks(text));
  currency = marked.currency;
  const auto plain = to_plain_amount(marked.number, mark, scale);
  return plain && is_negative ? "-" + *plain : plain;
}

}  // namespace

bool has_two_readings(std::string_view amount) {
  try_take_prefix(amount, "+");
  const std::string_view whole = take_number(amount);
  return !whole.empty() && whole.size() <= 3 && whole[0] != '0' &&
         (try_take_prefix(amount, ".") || try_take_prefix(amount, ",")) &&
         take_number(amount).size() == 3 && amount.empty();
}

char find_decimal_mark(std::string_view amount) {
  const size_t last = amount.find_last_of(".,");
  return last == amount.npos || amount.find(amount[last]) != last ? '\0' : amount[last];
}

std::optional<std::string> to_plain_amount(std::string_view amount, char mark, uint32_t scale) {
  try_take_prefix(amount, "+");
  std::string plain(take_number(amount));
  if (plain.empty() || !try_take_groups(amount, mark, plain)) return {};
  if (amount.empty()) return plain;
  std::string_view decimals =
      mark && try_take_prefix(amount, {&mark, 1}) ? take_number(amount) : "";
  if (decimals.empty() || !amount.empty()) return {};
  while (decimals.size() > scale && decimals.ends_with('0')) decimals.remove_suffix(1);
  if (!decimals.empty()) plain.append(".").append(decimals);
  return plain;
}

Result<std::string> read_amount(std::string_view cell, const CellFormat& format,
                                const LedgerInfo& ledger) {
  std::string own;
  const auto plain = read_number(cell, format.name, ledger.scale, own);
  if (!plain) return bad_word("amount", "a number such as 1480.25", cell);
  for (const std::string_view currency : {std::string_view(own), std::string_view(format.currency)})
    if (!currency.empty() && !is_currency_of(currency, ledger.name))
      return base::bad_argument("amount " + base::quoted(cell) + " has the currency " +
                                base::quoted(currency) + ", but the row's ledger is " +
                                base::quoted(ledger.name));
  if (!format.is_in_minor_units) return *plain;
  const bool is_major = ledger.scale > 0 && shows_major_units(cell, format, ledger.scale);
  const auto units =
      is_major ? std::nullopt : parse_integer<Amount>(*read_number(cell, format.name, 0, own));
  if (!units) return bad_word("amount", "a whole number of minor units", cell);
  return format_amount(*units, ledger.scale);
}

bool shows_major_units(std::string_view cell, const CellFormat& format, uint32_t scale) {
  const size_t mark = cell.rfind(format.name == "comma" ? ',' : '.');
  std::string_view rest = mark == cell.npos ? "" : cell.substr(mark + 1);
  const std::string_view decimals = take_number(rest);
  return decimals.size() >= scale || decimals.find_first_not_of('0') != decimals.npos;
}

std::string to_iso_time(std::string_view time, std::string_view order) {
  std::string_view rest = time;
  const std::string_view first = take_number(rest);
  const std::string_view gap = rest.substr(0, 1);
  if (first.size() == 8)
    return join_date(first.substr(0, 4), first.substr(4, 2), first.substr(6)) + to_iso_clock(rest);
  if (first.empty() || (gap != "." && gap != "/" && gap != "-")) return std::string(time);
  const std::string_view second = try_take_prefix(rest, gap) ? take_number(rest) : "";
  const std::string_view third = try_take_prefix(rest, gap) ? take_number(rest) : "";
  if (first.size() == 4) return join_date(first, second, third) + to_iso_clock(rest);
  if (order.empty() && (gap == "." || two_digits(first) > "12")) order = "dmy";
  if (order.empty() && (two_digits(second) > "12" || two_digits(first) == two_digits(second)))
    order = "mdy";
  if (third.size() != 4 || (order != "dmy" && order != "mdy")) return std::string(time);
  return (order == "dmy" ? join_date(third, second, first) : join_date(third, first, second)) +
         to_iso_clock(rest);
}

std::optional<std::string> read_date(std::string_view cell, std::string_view order) {
  if (std::string time = to_iso_time(cell, order); parse_time(time)) return time;
  if (std::string time = read_other_date(cell, order); parse_time(time)) return time;
  return {};
}

FormatSurvey::FormatSurvey(bool has_dates, std::string_view stated)
    : has_dates_(has_dates), is_stated_(!stated.empty()) {
  formats_ = has_dates ? Formats{"dmy", "mdy", "ymd"} : Formats{"point", "comma"};
  if (is_stated_) formats_ = {stated};
  fitting_ = formats_;
}

std::optional<std::string> FormatSurvey::read(std::string_view cell,
                                              std::string_view format) const {
  std::string currency;
  if (!has_dates_) return read_number(cell, format, 0, currency);
  // No country writes the month first and then a dot.
  const bool is_dotted = cell.substr(0, 3).contains('.');
  return is_dotted && format == "mdy" && !is_stated_ ? std::nullopt : read_date(cell, format);
}

bool FormatSurvey::has_format(std::string_view cell) const {
  return std::ranges::any_of(
      formats_, [&](std::string_view format) { return !format.empty() && read(cell, format); });
}

Result<void> FormatSurvey::add(std::string_view cell, uint64_t line) {
  // Once the mark is settled, only an amount with the other one can contradict it.
  if (!has_dates_ && !cell.contains(fitting_[0].empty() ? '.' : ',') &&
      (fitting_[0].empty() || fitting_[1].empty()))
    return {};
  const auto cite = [&] { return base::quoted(cell) + " in line " + std::to_string(line); };
  std::array<std::optional<std::string>, kFormatsMax> values;
  for (size_t i = 0; i < kFormatsMax; ++i)
    if (!fitting_[i].empty()) values[i] = read(cell, fitting_[i]);
  if (values == decltype(values){}) {
    if (is_stated_ || !has_format(cell)) return {};  // Its row is refused.
    return base::bad_argument("the values " + deciding_ + " and " + cite() +
                              " have different formats. Write all of them in one");
  }
  for (size_t i = 0; i < kFormatsMax; ++i) {
    if (!values[i] && !std::exchange(fitting_[i], {}).empty()) deciding_ = cite();
    const size_t next = (i + 1) % kFormatsMax;
    if (!values[i] || !values[next] || values[i] == values[next] || !conflicts_[i].empty())
      continue;
    const char* const option = has_dates_ ? " with --dates " : " with --decimal ";
    conflicts_[i] = std::format("{} is ambiguous: it is {}{}{}, and {}{}{}", cite(), *values[i],
                                option, fitting_[i], *values[next], option, fitting_[next]);
  }
  return {};
}

Result<std::string_view> FormatSurvey::settle() const {
  for (size_t i = 0; i < kFormatsMax; ++i)
    if (!conflicts_[i].empty() && !fitting_[i].empty() && !fitting_[(i + 1) % kFormatsMax].empty())
      return base::bad_argument(conflicts_[i]);
  return *std::ranges::find_if_not(fitting_, &std::string_view::empty);
}

}  // namespace casbook::files
