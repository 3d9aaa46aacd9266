#include "files/formats/currency_signs.h"

#include <algorithm>
#include <cctype>

#include "files/formats/csv.h"

namespace casbook::files {

namespace {

struct CurrencySign {
  std::string_view sign, code;
};

constexpr CurrencySign kCurrencySigns[] = {
    {"€", "EUR"},  {"£", "GBP"},  {"$", "USD"},  {"$", "CAD"},  {"$", "AUD"},
    {"$", "NZD"},  {"$", "SGD"},  {"$", "HKD"},  {"$", "MXN"},  {"US$", "USD"},
    {"R$", "BRL"}, {"¥", "JPY"},  {"¥", "CNY"},  {"₹", "INR"},  {"Kč", "CZK"},
    {"zł", "PLN"}, {"kr", "SEK"}, {"kr", "NOK"}, {"kr", "DKK"}, {"Fr.", "CHF"}};

bool is_currency(std::string_view text) {
  const auto is_letter = [](unsigned char c) { return c < 0x80 && std::isalpha(c); };
  return (text.size() == 3 && std::ranges::all_of(text, is_letter)) ||
         std::ranges::count(kCurrencySigns, text, &CurrencySign::sign) > 0;
}

}  // namespace

MarkedAmount split_currency(std::string_view amount) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto first = std::ranges::find_if(amount, is_digit);
  if (first == amount.end()) return {amount, {}};
  const auto last = std::find_if(amount.rbegin(), amount.rend(), is_digit).base();
  const std::string_view before = trim_blanks({amount.begin(), first});
  const std::string_view after = trim_blanks({last, amount.end()});
  const std::string_view currency = before.empty() ? after : before;
  if ((!before.empty() && !after.empty()) || !is_currency(currency)) return {amount, {}};
  return {{first, last}, currency};
}

MarkedAmount split_heading_currency(std::string_view heading) {
  heading = trim_blanks(heading.substr(0, heading.find_last_not_of(" )]") + 1));
  const size_t gap = heading.find_last_of(" ([_");
  const std::string_view last = heading.substr(gap + 1);
  const bool is_known = std::ranges::any_of(kCurrencySigns, [&](const CurrencySign& known) {
    return known.sign == last || is_same_code(known.code, last);
  });
  if (!is_known) return {heading, {}};
  return {heading.substr(0, gap + 1), last};
}

bool is_currency_of(std::string_view currency, std::string_view ledger) {
  return is_same_code(currency, ledger) ||
         std::ranges::any_of(kCurrencySigns, [&](const CurrencySign& known) {
           return known.sign == currency && is_same_code(known.code, ledger);
         });
}

bool is_same_code(std::string_view one, std::string_view other) {
  return std::ranges::equal(one, other, [](unsigned char left, unsigned char right) {
    return std::toupper(left) == std::toupper(right);
  });
}

}  // namespace casbook::files
