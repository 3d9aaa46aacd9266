#include "files/plan/last_row.h"

#include <algorithm>

#include "files/formats/currency_signs.h"
#include "files/plan/account_names.h"

namespace casbook::files {

namespace {

std::pair<char, size_t> find_decimals(std::string_view amount) {
  const char mark = find_decimal_mark(amount);
  return {mark, mark ? amount.size() - amount.find(mark) - 1 : 0};
}

// A truncated date is unreadable, and so is not paid, unless it is like 2027-01-3.
bool is_complete_date(std::string_view date) {
  const size_t gap = date.find_last_of("-/.");
  return date.size() >= std::size("1.1.202") && (gap == date.npos || gap + 2 != date.size());
}

}  // namespace

void LastRow::learn(const CsvRecord& record) {
  const FileHeader& header = plan_.form.header;
  previous_ = trim_blanks(record.fields.back());
  has_last_values_ |= !previous_->empty();
  if (header.columns.back().part != &OrderText::amount) return;
  const OrderText text = header.text_of(record.fields);
  const auto ledger = plan_.find_ledger(text.ledger);
  if (!ledger) return;
  const Decimals found = find_decimals(text.amount);
  is_mark_known_ |= found.second != 0 && !has_two_readings(text.amount);
  std::optional<Decimals>& above = decimals_[*ledger];
  above = above.value_or(found) == found ? found : Decimals{};
}

bool LastRow::is_complete_amount(const OrderText& text) const {
  const auto ledger = plan_.find_ledger(text.ledger);
  if (!ledger) return false;
  const auto [mark, count] = find_decimals(text.amount);
  if (count == 0) return false;
  // A spreadsheet drops trailing zeros, so one decimal above says nothing about this amount.
  if (count >= 2 && decimals_[*ledger] == Decimals(mark, count)) return true;
  const uint32_t scale = plan_.ledgers[*ledger].scale;
  return is_mark_known_ && scale > 0 && count >= scale;
}

bool LastRow::is_complete_field(const CsvRecord& record) const {
  const FileHeader& header = plan_.form.header;
  const OrderPart part = header.columns.back().part;
  const std::string_view field = trim_blanks(record.fields.back());
  const OrderText text = header.text_of(record.fields);
  const auto is_longer = [&](const LedgerInfo& other) {
    return other.name.size() > field.size() &&
           is_same_code(other.name.substr(0, field.size()), field);
  };
  if (part == &OrderText::amount) return is_complete_amount(text);
  if (part == &OrderText::ledger) return std::ranges::none_of(plan_.ledgers, is_longer);
  if (field.empty() && previous_ && !has_last_values_) return true;
  if (part == &OrderText::execution_date || part == &OrderText::time || part == &OrderText::date)
    return is_complete_date(field) || field.contains(':');
  if (part == &OrderText::status) return !field.empty();  // a part of one is not payable
  if (part == &OrderText::debit_bank || part == &OrderText::debit_branch)
    return !needs_bank(text.debit_account);
  if (part == &OrderText::credit_bank || part == &OrderText::credit_branch)
    return !needs_bank(text.credit_account);
  if (part == &OrderText::debit_account || part == &OrderText::credit_account)
    return is_valid_iban(field);
  return !part || part == &OrderText::reference || part == &OrderText::code;
}

std::optional<DoubtfulEnd> LastRow::judge(const CsvRecord& record) {
  if (record.has_line_end) learn(record);
  if (record.has_line_end || record.is_last_field_quoted || is_complete_field(record)) return {};
  const FileColumn& column = plan_.form.header.columns.back();
  const std::string_view field = trim_blanks(record.fields.back());
  const std::string above = previous_.value_or("");
  const bool is_account =
      column.part == &OrderText::debit_account || column.part == &OrderText::credit_account;
  const std::string_view stem = field.substr(0, field.find_last_not_of("0123456789") + 1);
  const bool is_short_id = field.size() < above.size() && (column.part == &OrderText::payment_id ||
                                                           (is_account && above.starts_with(stem)));
  return DoubtfulEnd{record.line, column.name, std::string(field), is_short_id};
}

}  // namespace casbook::files
