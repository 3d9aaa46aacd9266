#include "files/formats/headings.h"

#include <algorithm>
#include <cctype>

#include "files/formats/csv.h"

namespace casbook::files {

namespace {

using HeadingWords = std::span<const std::string_view>;

constexpr std::string_view kPayerWords[] = {"debit", "debtor", "payer",     "sender",
                                            "from",  "source", "originator"};
constexpr std::string_view kPayeeWords[] = {"credit",      "creditor",    "beneficiary", "payee",
                                            "recipient",   "receiver",    "to",          "target",
                                            "destination", "counterparty"};
constexpr std::string_view kAccountWords[] = {
    "iban",        "account",           "accountnumber", "accountno", "accountid",
    "accountiban", "bankaccountnumber", "bankaccount",   "acct",      "acctno"};
constexpr std::string_view kBankWords[] = {
    "sortcode", "routingnumber", "routing", "aba",   "bsb",       "clearingnumber", "blz",
    "bankcode", "bankid",        "bic",     "swift", "swiftcode", "swiftbic",       "bicswift"};
constexpr std::string_view kPaymentDateWords[] = {
    "payment",     "pay",        "value",      "due",      "requested", "requestedexecution",
    "scheduled",   "schedule",   "effective",  "transfer", "payout",    "send",
    "transaction", "settlement", "processing", "booking",  "posting"};
constexpr std::string_view kDueWords[] = {"due",     "execute",     "execution",  "scheduled",
                                          "pay",     "fällig",      "fälligkeit", "ausführung",
                                          "faellig", "faelligkeit", "ausfuehrung"};
constexpr std::string_view kDueEndings[] = {
    "", "on", "for", "at", "by", "date", "time", "am", "sdatum", "stag", "stermin", "paymentdate"};
constexpr std::string_view kRowNumberHeadings[] = {"no",    "nr",     "row", "line",
                                                   "rowno", "lineno", "sno", "srno"};
constexpr std::string_view kPayoutPayeeHeadings[] = {"emailphone", "recipientemail", "recipientid",
                                                     "recipient", "destination"};
constexpr std::string_view kPayoutTextHeadings[] = {"paymentreference", "notetorecipient"};
constexpr std::string_view kCurrencyWords[] = {
    "currency", "ccy", "währung", "waehrung", "devise", "moneda", "valuta", "waluta", "měna"};

std::vector<size_t> find_listed_headings(std::span<const std::string> headings,
                                         HeadingWords listed) {
  std::vector<size_t> places;
  for (size_t i = 0; i < headings.size(); ++i)
    if (std::ranges::count(listed, simplify_heading(headings[i])) > 0) places.push_back(i);
  return places;
}

// Returns whether the heading is `word` with one of `qualifiers` before or after it.
bool is_qualified(std::string_view heading, std::string_view word, HeadingWords qualifiers) {
  const auto is_qualifier = [&](std::string_view text) {
    return std::ranges::contains(qualifiers, text);
  };
  if (heading.ends_with(word) && is_qualifier(heading.substr(0, heading.size() - word.size())))
    return true;
  if (!heading.starts_with(word)) return false;
  heading.remove_prefix(word.size());
  return is_qualifier(heading) || (heading.starts_with("of") && is_qualifier(heading.substr(2)));
}

// Returns the places in the order of `words`.
std::vector<size_t> find_party_headings(std::span<const std::string> headings, HeadingWords words,
                                        Side side, bool takes_bare) {
  const HeadingWords parties = side == Side::debit ? HeadingWords(kPayerWords) : kPayeeWords;
  std::vector<size_t> places;
  for (const std::string_view word : words)
    for (size_t i = 0; i < headings.size(); ++i) {
      const std::string heading = simplify_heading(headings[i]);
      // "Account" alone is usually the account of an expense in the sender's own books.
      const bool is_bare = takes_bare && heading == word && word != "account";
      if (is_bare || is_qualified(heading, word, parties)) places.push_back(i);
    }
  return places;
}

}  // namespace

std::string simplify_heading(std::string_view heading) {
  std::string simple;
  for (const unsigned char c : trim_blanks(heading))
    if (c >= 0x80 || std::isalnum(c)) simple += static_cast<char>(std::tolower(c));
  return simple;
}

std::vector<size_t> find_account_headings(std::span<const std::string> headings, Side side,
                                          bool takes_bare) {
  return find_party_headings(headings, kAccountWords, side, takes_bare);
}

std::vector<size_t> find_bank_headings(std::span<const std::string> headings, Side side) {
  return find_party_headings(headings, kBankWords, side, side == Side::credit);
}

std::vector<size_t> find_payout_payee_headings(std::span<const std::string> headings) {
  const auto accounts = find_account_headings(headings, Side::credit, true);
  return accounts.empty() ? find_listed_headings(headings, kPayoutPayeeHeadings) : accounts;
}

std::vector<size_t> find_payout_text_headings(std::span<const std::string> headings) {
  return find_listed_headings(headings, kPayoutTextHeadings);
}

bool is_currency_heading(std::string_view heading) {
  const std::string simple = simplify_heading(heading);
  return std::ranges::any_of(
      kCurrencyWords, [&](std::string_view word) { return simple.find(word) != simple.npos; });
}

bool is_payment_date_heading(std::string_view heading) {
  const std::string simple = simplify_heading(heading);
  return simple == "date" || simple == "timestamp" ||
         is_qualified(simple, "date", kPaymentDateWords);
}

bool is_state_heading(std::string_view heading) {
  const std::string simple = simplify_heading(heading);
  return simple == "state" || simple == "result" || simple == "outcome" ||
         simple.ends_with("status");
}

bool is_row_number_heading(std::string_view heading) {
  return std::ranges::count(kRowNumberHeadings, simplify_heading(heading)) > 0;
}

bool is_due_heading(std::string_view heading) {
  const std::string simple = simplify_heading(heading);
  return simple != "pay" && std::ranges::any_of(kDueWords, [&](std::string_view word) {
           return is_qualified(simple, word, kDueEndings);
         });
}

bool mentions_bank(std::string_view heading) {
  const std::string simple = simplify_heading(heading);
  std::string words = " ";
  for (const unsigned char c : heading)
    words += std::isalnum(c) ? static_cast<char>(std::tolower(c)) : ' ';
  words += ' ';
  const auto is_named = [&](std::string_view word) {
    if (word == "swift") return simple.ends_with(word);  // SWIFT also names messages.
    // A word of three letters may be a part of any other.
    return word.size() > 3 ? simple.find(word) != simple.npos
                           : words.find(" " + std::string(word) + " ") != words.npos;
  };
  return simple.ends_with("bank") || simple.ends_with("bankname") ||
         std::ranges::any_of(kBankWords, is_named);
}

}  // namespace casbook::files
