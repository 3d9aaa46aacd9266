#include "files/plan/totals_rows.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/headings.h"
#include "files/formats/regional_formats.h"

namespace casbook::files {

namespace {

constexpr std::string_view kTotalLabels[] = {
    "total",  "totals", "subtotal",    "grandtotal",    "totalamount", "sum",    "summe",
    "gesamt", "summa",  "gesamtsumme", "zwischensumme", "totale",      "totaal", "celkem"};

constexpr std::string_view kWordsAfterLabel[] = {"", "due", "topay", "payable", "payments", "paid"};

// A word, a ledger's name or a count may follow, as in "Total EUR" and "Total (2 payments)".
bool is_total_label(std::string_view text, std::span<const LedgerInfo> ledgers) {
  const std::string simple = simplify_heading(text);
  return std::ranges::any_of(kTotalLabels, [&](std::string_view label) {
    if (!simple.starts_with(label)) return false;
    const std::string_view rest = std::string_view(simple).substr(label.size());
    const bool is_count =
        !rest.empty() && rest[0] >= '0' && rest[0] <= '9' && text.find_first_of(" (:") != text.npos;
    return is_count || std::ranges::count(kWordsAfterLabel, rest) != 0 ||
           std::ranges::any_of(
               ledgers, [&](const LedgerInfo& ledger) { return is_same_code(ledger.name, rest); });
  });
}

}  // namespace

bool TotalsRows::is_label_or_empty(const CsvRecord& record, OrderPart part) const {
  const size_t place = plan_.form.header.find(part);
  if (place < plan_.form.header.supplied || place >= record.fields.size()) return true;
  const std::string_view field = trim_blanks(record.fields[place]);
  if (field.empty()) return true;
  if (!is_total_label(field, plan_.ledgers)) return false;
  const auto id = AccountId::parse(field);
  return part == &OrderText::payment_id || !id || !book_.find_account(*id);
}

bool TotalsRows::has_only_amount(const CsvRecord& record) const {
  const FileHeader& header = plan_.form.header;
  for (size_t place = header.supplied; place < record.fields.size(); ++place)
    if (place != header.find(&OrderText::amount) && place != header.find(&OrderText::ledger) &&
        !trim_blanks(record.fields[place]).empty())
      return false;
  return true;
}

// A totals row need not name the ledger if the rows above have only one.
std::optional<uint32_t> TotalsRows::find_summed_ledger(std::string_view name) const {
  if (const auto named = plan_.find_ledger(name)) return named;
  const auto is_used = [](const LedgerRows& in) { return in.rows > 0; };
  if (std::ranges::count_if(plan_.in_ledger, is_used) != 1) return {};
  return static_cast<uint32_t>(std::ranges::find_if(plan_.in_ledger, is_used) -
                               plan_.in_ledger.begin());
}

bool TotalsRows::is_sum(std::string_view amount, uint32_t ledger) const {
  const uint32_t scale = plan_.ledgers[ledger].scale;
  const Amount total = plan_.in_ledger[ledger].total;
  return std::ranges::any_of(std::string_view(".,"), [&](char mark) {
    const auto read =
        parse_amount(to_plain_amount(split_currency(amount).number, mark, scale), scale);
    return read && (*read == total || *read == total - earlier_totals_[ledger]);
  });
}

Result<bool> TotalsRows::take(const CsvRecord& record) {
  const FileHeader& header = plan_.form.header;
  if (header.is_of_rejects || record.problem) return false;
  for (const OrderPart part :
       {&OrderText::payment_id, &OrderText::credit_account, &OrderText::debit_account})
    if (!is_label_or_empty(record, part)) return false;
  const OrderText text = header.text_of(record.fields);
  if (text.amount.find_first_of("0123456789") == text.amount.npos) return false;
  const bool has_label = std::any_of(
      record.fields.begin() + static_cast<ptrdiff_t>(header.supplied), record.fields.end(),
      [&](const std::string& field) { return is_total_label(field, plan_.ledgers); });
  // Below a single row, a bare amount may as well be a second payment that lacks its payee.
  if (!has_label && (plan_.rows < 2 || !has_only_amount(record))) return false;
  const std::string line = "line " + std::to_string(record.line);
  const auto ledger = find_summed_ledger(text.ledger);
  if (ledger && is_sum(text.amount, *ledger)) {
    earlier_totals_[*ledger] = plan_.in_ledger[*ledger].total;
    plan_.cut_line = 0;
    if (!std::exchange(has_warned_, true))
      plan_.warnings.push_back(line +
                               " is a totals row. It matches the rows above, and is not paid");
    return true;
  }
  if (!has_label) return false;
  const std::string why =
      "this totals row has " + base::quoted(text.amount) + ", but the rows above " +
      (ledger ? "add up to " +
                    format_amount(plan_.in_ledger[*ledger].total, plan_.ledgers[*ledger].scale)
              : "do not have exactly one ledger") +
      ". Correct the file, or delete the row";
  if (plan_.form.objection.empty()) plan_.form.objection = line + ": " + why;
  return base::bad_argument(why);
}

}  // namespace casbook::files
