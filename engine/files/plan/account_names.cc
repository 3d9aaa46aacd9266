#include "files/plan/account_names.h"

#include <algorithm>
#include <cctype>
#include <format>

#include "base/error.h"
#include "base/id_spelling.h"
#include "base/quote.h"

namespace casbook::files {

namespace {

constexpr size_t kIbanBytesMin = 15;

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
  return compact.size() >= kIbanBytesMin && compact.size() <= 34 && is_letter(compact[0]) &&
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

Result<void> expect_check_digits(std::string_view account) {
  const std::string compact = compact_code(account);
  if (!has_iban_shape(compact) || has_iban_checksum(compact)) return {};
  const bool is_hash = account.find_first_not_of("0123456789abcdef") == account.npos &&
                       account.find_first_of("abcdef", 4) != account.npos;
  if (is_hash) return {};
  return base::bad_argument("the new account " + base::quoted(account) +
                            " has the form of an IBAN, but wrong check digits. If it is no IBAN, "
                            "pass --ids-as-written");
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
                                                 const std::string& bank, const std::string& branch,
                                                 const char* side) const {
  std::string number(trim_blanks(written));
  const std::string prefix =
      bank + (bank.empty() ? "" : "/") + branch + (branch.empty() ? "" : "/");
  // A rejects file already has them in the account.
  if (number.starts_with(prefix)) return written;
  if (number.starts_with(bank + "/")) number.erase(0, bank.size() + 1);
  std::string full = prefix + number;
  if (options_.file.bank_codes == "use" || is_open(full)) return full;
  const std::string at_bank = bank + "/" + number;
  const bool lacks_branch = !bank.empty() && !branch.empty() && is_open(at_bank);
  if (!lacks_branch && !is_open(written) && !is_unseen(full) && !is_unseen(written))
    return options_.opens_accounts ? full : written;
  const std::string ignored =
      lacks_branch ? std::format("--column {}_branch=", side) : "--bank-codes ignore";
  return base::bad_argument(std::format(
      "the account is {}, but the book {} {}. This run paid nothing. Pass --bank-codes use for "
      "the first, or {} if the second alone identifies an account",
      base::quoted(full), lacks_branch || is_open(written) ? "has" : "may have",
      base::quoted(lacks_branch ? at_bank : number), ignored));
}

Result<void> AccountNames::resolve(PlannedRow& row) {
  const FileHeader& header = plan_.form.header;
  if (header.is_export || options_.keeps_account_names) return {};  // it has the ids of a book
  const OrderText text = header.text_of(row.fields);
  for (const auto& [part, bank, branch, side] :
       {std::tuple(&OrderText::debit_account, text.debit_bank, text.debit_branch, "debit"),
        std::tuple(&OrderText::credit_account, text.credit_bank, text.credit_branch, "credit")}) {
    std::string& account = row.fields[header.find(part)];
    if (account.size() >= kIbanBytesMin)
      if (const std::string compact = compact_code(account); has_iban_shape(compact))
        account = resolve_iban(account, compact);
    if ((bank.empty() && branch.empty()) || !needs_bank(account)) continue;
    auto resolved = resolve_number(account, normalise_bank(bank), compact_code(branch), side);
    if (!resolved) return resolved.error();
    account = std::move(*resolved);
  }
  return {};
}

}  // namespace casbook::files
