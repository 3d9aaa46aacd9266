#include "files/plan/account_names.h"

#include <algorithm>
#include <cctype>

#include "base/error.h"
#include "base/older_ids.h"
#include "base/quote.h"

namespace casbook::files {

namespace {

// Returns the text in upper case, without spaces and no-break spaces.
std::string compact_code(std::string_view text) {
  std::string compact;
  for (text = trim_blanks(text); !text.empty(); text = trim_blanks(text.substr(1)))
    compact += static_cast<char>(std::toupper(static_cast<unsigned char>(text[0])));
  return compact;
}

bool has_iban_shape(std::string_view compact) {
  const auto is_letter = [](char c) { return c >= 'A' && c <= 'Z'; };
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return compact.size() >= 15 && compact.size() <= 34 && is_letter(compact[0]) &&
         is_letter(compact[1]) && is_digit(compact[2]) && is_digit(compact[3]) &&
         std::ranges::all_of(compact, [&](char c) { return is_letter(c) || is_digit(c); });
}

// ISO 13616: with its first four characters moved to the end, an IBAN is 1 modulo 97.
bool has_iban_checksum(const std::string& compact) {
  int rest = 0;
  for (const char c : compact.substr(4) + compact.substr(0, 4))
    rest = (c >= 'A' ? rest * 100 + c - 'A' + 10 : rest * 10 + c - '0') % 97;
  return rest == 1;
}

std::string in_groups_of_four(std::string_view compact) {
  std::string printed;
  for (size_t i = 0; i < compact.size(); i += 4)
    printed.append(i == 0 ? "" : " ").append(compact.substr(i, 4));
  return printed;
}

// "20-00-00" is "200000", and a BIC of a head office is the same with and without "XXX".
std::string normalise_bank(std::string_view text) {
  std::string bank = compact_code(text);
  std::erase(bank, '-');
  if (bank.size() == 11 && bank.ends_with("XXX")) bank.resize(8);
  return bank == "NOTPROVIDED" ? "" : bank;
}

}  // namespace

std::string strip_account_form(const AccountId& id) {
  const std::string text = base::canonical_text(id.value);
  if (std::string compact = compact_code(text); has_iban_shape(compact)) return compact;
  const size_t slash = text.rfind('/');
  return slash != text.npos && needs_bank(text.substr(slash)) ? text.substr(slash + 1) : text;
}

bool needs_bank(std::string_view account) {
  return account.find_first_of("0123456789") != account.npos &&
         !has_iban_shape(compact_code(account));
}

bool is_valid_iban(std::string_view text) {
  const std::string compact = compact_code(text);
  return has_iban_shape(compact) && has_iban_checksum(compact);
}

Certainty compare_with_bank_codes(std::string_view text) {
  if (text.size() < 3 || text.size() > 11) return Certainty::none;
  std::string shape;
  for (const unsigned char c : text)
    shape += std::isdigit(c) ? '9' : std::isupper(c) ? 'A' : static_cast<char>(c);
  int sum = 0;
  for (size_t i = 0; i < text.size(); ++i) sum += (text[i] - '0') * std::array{3, 7, 1}[i % 3];
  if (shape == "99-99-99" || (shape == "999999999" && sum % 10 == 0)) return Certainty::certain;
  if (shape.find_first_not_of("9- ") == shape.npos) return Certainty::possible;
  if (shape.find_first_not_of("A9") != shape.npos) return Certainty::none;
  if (shape.size() == 11 && shape.starts_with("AAAA") && text[4] == '0') return Certainty::certain;
  if ((shape.size() != 8 && shape.size() != 11) || !shape.starts_with("AAAAAA"))
    return Certainty::none;
  return shape.find('9') != shape.npos || text.ends_with("XXX") ? Certainty::certain
                                                                : Certainty::possible;
}

bool AccountNames::is_open(std::string_view account) const {
  const auto id = AccountId::parse(account);
  return id && book_.find_account(*id);
}

bool AccountNames::is_unseen(std::string_view account) const {
  const auto id = AccountId::parse(account);
  return id && !book_.local() && book_.may_exist_unseen(*id);
}

std::string AccountNames::resolve_iban(const std::string& written,
                                       const std::string& compact) const {
  if (is_open(written)) return written;
  // Other ids have this shape in lower case too, such as hexadecimal ones.
  const bool has_lower_case =
      std::ranges::any_of(written, [](char c) { return c >= 'a' && c <= 'z'; });
  if (has_lower_case && !has_iban_checksum(compact)) return written;
  if (is_open(compact)) return compact;
  if (std::string printed = in_groups_of_four(compact); is_open(printed)) return printed;
  const bool has_spaces = trim_blanks(written).size() != compact.size();
  return has_spaces ? compact : written;
}

Result<std::string> AccountNames::resolve_number(const std::string& written,
                                                 const std::string& bank, uint64_t line) {
  const std::string number(trim_blanks(written));
  // A rejects file already has the bank in the account.
  if (bank.empty() || number.starts_with(bank + "/")) return written;
  std::string with_bank = bank + "/" + number;
  if (options_.file.bank_codes == "use" || is_open(with_bank)) return with_bank;
  if (is_unseen(with_bank) || (!is_open(written) && is_unseen(written)))
    return base::bad_argument(
        "line " + std::to_string(line) + ": this user cannot see whether the account is " +
        base::quoted(with_bank) + " or " + base::quoted(number) +
        ". This run paid nothing. Pass --bank-codes use for the first, or --bank-codes ignore for "
        "the second");
  if (!is_open(written)) return options_.opens_accounts ? with_bank : written;
  const auto [first, is_new] = banks_.try_emplace(number, FirstBank{bank, line});
  const std::string choices =
      "Pass --bank-codes use to take the account " + base::quoted(with_bank) +
      " instead, or --bank-codes ignore if the number alone identifies an account";
  if (first->second.bank != bank)
    return base::bad_argument(
        "line " + std::to_string(line) + ": account " + base::quoted(number) + " is at bank " +
        base::quoted(bank) + ", but at bank " + base::quoted(first->second.bank) + " in line " +
        std::to_string(first->second.line) +
        ", and the book has only one account with that number. This run paid nothing. " + choices);
  if (is_new && banks_.size() == 1)
    plan_.doubt("line " + std::to_string(line) + ": the book has account " + base::quoted(number) +
                " without a bank, so its bank is not checked. " + choices);
  return written;
}

Result<void> AccountNames::resolve(PlannedRow& row) {
  const FileHeader& header = plan_.form.header;
  if (header.is_export || options_.keeps_account_names) return {};  // it has the ids of a book
  const OrderText text = header.text_of(row.fields);
  const std::pair<OrderPart, std::string_view> sides[] = {
      {&OrderText::debit_account, text.debit_bank}, {&OrderText::credit_account, text.credit_bank}};
  for (const auto& [part, bank] : sides) {
    const size_t place = header.find(part);
    if (place >= std::min(row.fields.size(), header.columns.size())) continue;
    std::string& account = row.fields[place];
    if (const std::string compact = compact_code(account); has_iban_shape(compact)) {
      account = resolve_iban(account, compact);
    } else if (!bank.empty() && needs_bank(account)) {
      auto resolved = resolve_number(account, normalise_bank(bank), row.line);
      if (!resolved) return resolved.error();
      account = std::move(*resolved);
    }
  }
  return {};
}

}  // namespace casbook::files
