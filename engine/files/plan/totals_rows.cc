#include "files/plan/totals_rows.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"

namespace casbook::files {

namespace {

bool is_total_word(std::string_view word) {
  constexpr std::string_view kLabels[] = {
      "total",  "totals", "subtotal",    "grandtotal",    "totalamount", "sum",    "summe",
      "gesamt", "summa",  "gesamtsumme", "zwischensumme", "totale",      "totaal", "celkem"};
  return word.size() <= std::size("zwischensumme:") &&
         std::ranges::contains(kLabels, simplify_heading(word));
}

}  // namespace

bool is_total_label(std::string_view text) {
  text = trim_blanks(text);
  const size_t gap = text.find(' ');
  return is_total_word(text.substr(0, gap)) ||
         (gap != text.npos && is_total_word(text.substr(text.rfind(' ') + 1)));
}

bool is_plain_total_label(std::string_view text, std::string_view ledger) {
  text = trim_blanks(text.substr(0, text.find('(')));
  if (text.ends_with(ledger)) text.remove_suffix(ledger.size());
  return is_total_word(trim_blanks(text));
}

std::optional<uint64_t> Subtotals::match(Sum amount, Sum total, uint64_t rows) {
  const auto begin = rows_at_.find(static_cast<uint64_t>(total - amount));
  if (begin == rows_at_.end()) return {};
  const uint64_t count = rows - begin->second;
  rows_at_.try_emplace(static_cast<uint64_t>(total), rows);
  return count;
}

bool TotalsRows::is_label_or_empty(const CsvRecord& record, OrderPart part) const {
  const size_t place = plan_.form.header.find(part);
  const std::string_view field = trim_blanks(record.fields[place]);
  if (place < plan_.form.header.supplied || field.empty()) return true;
  if (!is_total_label(field)) return false;
  const auto id = AccountId::parse(field);
  return part == &OrderText::payment_id || !id ||
         (!options_.ids_as_written && !book_.find_account(*id));
}

// A totals row need not name the ledger if the rows above have only one.
std::optional<uint32_t> TotalsRows::find_summed_ledger(std::string_view name) const {
  if (const auto named = plan_.find_ledger(name)) return named;
  const auto is_used = [](const LedgerRows& in) { return in.rows > 0; };
  if (std::ranges::count_if(plan_.in_ledger, is_used) != 1) return {};
  return static_cast<uint32_t>(std::ranges::find_if(plan_.in_ledger, is_used) -
                               plan_.in_ledger.begin());
}

Result<bool> TotalsRows::take(const CsvRecord& record) {
  const FileHeader& header = plan_.form.header;
  if (header.is_of_rejects || plan_.form.separator == 0) return false;
  for (const OrderPart part :
       {&OrderText::payment_id, &OrderText::credit_account, &OrderText::debit_account})
    if (!is_label_or_empty(record, part)) return false;
  const OrderText text = header.text_of(record.fields);
  const auto own = std::span(record.fields).subspan(header.supplied);
  const bool has_label = std::ranges::any_of(own, is_total_label);
  const auto place = find_summed_ledger(text.ledger);
  if (!place)
    return has_label ? base::bad_argument("this totals row needs a ledger") : Result(false);
  const LedgerInfo& ledger = plan_.ledgers[*place];
  const LedgerRows& above = plan_.in_ledger[*place];
  const auto plain =
      read_amount(text.amount, header.columns[header.find(&OrderText::amount)].format, ledger);
  const auto amount = plain ? parse_signed_amount(*plain, ledger.scale) : plain.error();
  if (!amount) return false;
  const auto rows = subtotals_[*place].match(*amount, above.total, above.rows);
  // Any other row may be a payment that lacks its payee, or one to "Total Energies".
  const auto is_plain = [&](const std::string& cell) {
    return is_plain_total_label(cell, ledger.name);
  };
  const auto is_filled = [](const std::string& cell) { return !trim_blanks(cell).empty(); };
  const bool names_ledger =
      header.find(&OrderText::ledger) >= header.supplied && !text.ledger.empty();
  const bool is_bare = std::ranges::count_if(own, is_filled) <= 1 + names_ledger;
  const bool is_clear = is_total_label(text.payment_id) || std::ranges::any_of(own, is_plain);
  if (rows && (is_clear || (is_bare && *rows > 1))) {
    if (!std::exchange(has_warned_, true))
      plan_.warnings.push_back("line " + std::to_string(record.line) +
                               " is a totals row. It matches the rows above, and is not paid");
    return true;
  }
  if (!has_label) return false;
  if (rows)
    return base::bad_argument(
        "this may be a totals row. Delete it, or pass --ids-as-written if it is a payment");
  return base::bad_argument("this totals row has " + base::quoted(text.amount) +
                            ", but the rows above add up to " +
                            format_amount(above.total, ledger.scale) +
                            ". Correct the file, or pass --ids-as-written if it is a payment");
}

}  // namespace casbook::files
