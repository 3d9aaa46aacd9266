#include "files/plan/unread_columns.h"

#include <ctime>

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "files/formats/headings.h"
#include "files/plan/account_names.h"
#include "files/plan/id_uses.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

// Returns the text with 9 for each digit, A for each capital and a for each other letter.
std::string shape_of(std::string_view text) {
  std::string shape;
  for (const unsigned char c : text)
    shape += std::isdigit(c)   ? '9'
             : std::isupper(c) ? 'A'
             : std::isalpha(c) ? 'a'
                               : static_cast<char>(c);
  return shape;
}

// Rewrites the forms of a date that no column is paid by, such as 5 March 2027 and 5.3.27.
std::string to_numeric_date(const std::string& text) {
  const std::string shape = shape_of(text);
  if ((shape.ends_with("9.99") || shape.ends_with("9/99")) && !shape.starts_with("999") &&
      text[text.size() - 2] < '5')
    return std::string(text).insert(text.size() - 2, "20");
  for (const char* form : {"%d %b %Y", "%d-%b-%Y", "%b %d, %Y", "%b %d %Y"}) {
    tm day{};
    const char* const end = strptime(text.c_str(), form, &day);
    if (day.tm_year < 100 - 1900) day.tm_year += 2000;
    if (end && *end == '\0') return format_time(timegm(&day) * 1000).substr(0, 10);
  }
  return text;
}

// Returns whether the value has a form that only the codes of banks have: a sort code, a BSB, an
// IFSC, a routing number with its check digit, or a BIC that cannot be a name.
bool is_bank_code(std::string_view text) {
  const std::string shape = shape_of(text);
  if (shape == "999999999") {
    int sum = 0;
    for (size_t i = 0; i < text.size(); ++i) sum += (text[i] - '0') * std::array{3, 7, 1}[i % 3];
    return sum % 10 == 0;
  }
  if (shape.find_first_not_of("A9") != shape.npos) return shape == "99-99-99" || shape == "999-999";
  if (shape.size() == 11 && shape.starts_with("AAAA") && text[4] == '0') return true;
  return (shape.size() == 8 || shape.size() == 11) && shape.starts_with("AAAAAA") &&
         (shape.find('9') != shape.npos || text.ends_with("XXX"));
}

}  // namespace

UnreadColumns::UnreadColumns(const Plan& plan, const PlanOptions& options, const DueRows& dates,
                             service::LedgerService& book)
    : header_(plan.form.header),
      dates_(dates),
      book_(book),
      judges_dates_(!header_.has(&OrderText::execution_date) &&
                    std::ranges::count(options.file.columns, "execution_date=") == 0),
      judges_banks_(options.opens_accounts && options.file.bank_codes != "ignore" &&
                    !header_.has(&OrderText::credit_bank)) {
  if (plan.form.separator == 0 || header_.is_export) return;
  for (size_t i = header_.is_of_rejects ? std::size(kRejectColumns) : header_.supplied;
       i < header_.columns.size(); ++i) {
    const FileColumn& column = header_.columns[i];
    if (!column.part && !column.name.ends_with(kNotRead) && column.name != kBatchColumn &&
        std::ranges::count(header_.possible_due_dates, i) == 0)
      columns_.push_back({i});
  }
}

// A plain number may as well be an invoice's. It counts as a bank's if two payees share it, or if
// the heading says so. Two numbers of one series begin alike, and two banks' codes mostly do not.
void UnreadColumns::add_code(Column& column, const Cell& cell,
                             const service::NamedPosting& posting) {
  const std::string account = posting.account.value.text();
  const std::string& heading = header_.columns[column.place].name;
  const std::string shape = shape_of(cell.text);
  const bool is_code =
      shape.size() >= 4 && shape.size() <= 11 && shape.find_first_not_of("A9- ") == shape.npos;
  if (!is_code && !simplify_heading(heading).ends_with("bank") &&
      !simplify_heading(heading).ends_with("bankname"))
    return;
  const Cell& first = column.first_codes.try_emplace(account, cell).first->second;
  const bool is_shared = column.payees.try_emplace(cell.text, account).first->second != account;
  if (first.text == cell.text || !column.first_clash.empty()) return;
  const bool begins_alike = first.text.substr(0, 2) == cell.text.substr(0, 2);
  const bool is_number = shape.size() >= 6 && shape.find_first_not_of('9') == shape.npos &&
                         shape == shape_of(first.text);
  if (is_code && !mentions_bank_code(heading) &&
      (begins_alike ||
       !((is_bank_code(first.text) && is_bank_code(cell.text)) || (is_number && is_shared))))
    return;
  column.first_clash = base::quoted(first.text) + " in line " + std::to_string(first.line) +
                       " and " + base::quoted(cell.text) + " in line " + std::to_string(cell.line) +
                       ", but both rows would pay one new account, " + base::quoted(account);
}

void UnreadColumns::add(const PlannedRow& row, const service::NamedRequest& order) {
  if (columns_.empty() || order.postings.empty()) return;
  const service::NamedPosting& payee = order.postings.back();
  const bool is_new =
      judges_banks_ && needs_bank(payee.spelling) && !book_.find_account(payee.account);
  for (Column& column : columns_) {
    if (column.place >= row.fields.size()) break;
    const Cell cell{row.line, std::string(trim_blanks(row.fields[column.place]))};
    if (cell.text.empty()) continue;
    if (is_new) add_code(column, cell, payee);
    if (!judges_dates_ || cell.text.size() < std::size("1.1.2")) continue;
    // Eight digits alone are more often a number than a date.
    const bool is_number = cell.text.find_first_not_of("0123456789") >= 8;
    const auto days =
        is_number ? std::vector<std::string>() : dates_.list_readings(to_numeric_date(cell.text));
    column.surplus_of_dates += days.empty() ? -1 : 1;
    const auto is_later = [this](const std::string& day) { return dates_.is_later_day(day); };
    if (!column.first_future.empty() || std::ranges::none_of(days, is_later)) continue;
    // An earlier release may have paid the row, and its file must remain usable.
    const auto uses = find_id_uses(book_, std::array{order.id(), book::make_retry_id(order.id())});
    if (!uses || std::ranges::count(*uses, IdUse::taken) == 0)
      column.first_future = base::quoted(cell.text) + " in line " + std::to_string(row.line);
  }
}

Result<void> UnreadColumns::check() const {
  const auto refuse = [this](const Column& column, const std::string& found, const char* meaning) {
    const std::string heading = base::quoted(header_.columns[column.place].name);
    return base::bad_argument("the column " + heading + " is not read. It has " + found +
                              ". This run paid nothing. If it says " + meaning + heading +
                              ". Otherwise pass --ignore-column " + heading);
  };
  for (const Column& column : columns_) {
    if (!column.first_future.empty() && column.surplus_of_dates >= 0)
      return refuse(column, "the future date " + column.first_future,
                    "when a row is due, pass --column execution_date=");
    if (!column.first_clash.empty())
      return refuse(column, column.first_clash,
                    "at which bank an account is, pass --column credit_bank=");
  }
  return {};
}

}  // namespace casbook::files
