#include "files/formats/supplied_columns.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/headings.h"

namespace casbook::files {

size_t SuppliedColumns::count_unsupplied() const {
  return kNeededColumns - !options_.debit_account.empty() - !options_.ledger.empty() -
         !options_.batch.empty();
}

// The headings of payout templates count only with --debit. Without it, "IBAN" could be the
// payer's, and a file that was paid without its reference would no longer be the same payments.
std::vector<std::string> SuppliedColumns::choose_columns(
    std::span<const std::string> headings) const {
  std::vector<std::string> chosen = options_.columns;
  if (options_.debit_account.empty() || begins_as_rejects(headings)) return chosen;
  const auto choose = [&](const std::string& column, const std::vector<size_t>& places) {
    const auto is_choice = [&](const std::string& one) { return one.starts_with(column + "="); };
    if (places.size() == 1 && std::ranges::none_of(chosen, is_choice) &&
        std::ranges::none_of(chosen,
                             [&](const std::string& one) {
                               return simplify_heading(one.substr(one.find('=') + 1)) ==
                                      simplify_heading(headings[places[0]]);
                             }) &&
        !find_heading(headings, {}, column))
      chosen.push_back(column + "=" + headings[places[0]]);
  };
  choose("credit_account", find_payout_payee_headings(headings));
  choose("reference", find_payout_text_headings(headings));
  return chosen;
}

size_t SuppliedColumns::count_needed(std::span<const std::string> headings) const {
  return count_needed_columns(headings, choose_columns(headings));
}

Result<void> SuppliedColumns::expect_no_column(std::span<const std::string> headings,
                                               const std::string& column,
                                               const char* option) const {
  const auto own = find_heading(headings, options_.columns, column);
  if (!own) return {};
  return base::bad_argument(std::string(option) + ": the file has its own " + column +
                            " in the column " + base::quoted(*own) + ". Leave out " + option +
                            ", or ignore that column with --column " + column + "=");
}

Result<FileHeader> SuppliedColumns::make_header(std::span<const std::string> headings) {
  CASBOOK_ASSERT(values_.empty());
  std::vector<std::string> chosen = choose_columns(headings);
  std::vector<std::string> all;
  const bool is_of_rejects = begins_as_rejects(headings);
  const auto supply = [&](const std::string& column, const std::string& value) {
    std::erase(chosen, column + "=");
    if (is_of_rejects) return;
    all.push_back(column);
    values_.push_back(value);
  };
  if (!options_.batch.empty()) {
    if (auto free = expect_no_column(headings, "payment_id", "--batch"); !free && !is_of_rejects)
      return free.error();
    supply("payment_id", "");
    supply(std::string(kBatchColumn), options_.batch);
  }
  if (!options_.debit_account.empty()) {
    if (auto free = expect_no_column(headings, "debit_account", "--debit"); !free && !is_of_rejects)
      return free.error();
    supply("debit_account", options_.debit_account);
  }
  if (!options_.ledger.empty() && !find_heading(headings, chosen, "ledger"))
    supply("ledger", options_.ledger);
  all.insert(all.end(), headings.begin(), headings.end());
  auto header = parse_header(all, chosen);
  if (!header) return header;
  if (!options_.batch.empty() && header->has_steps())
    return base::bad_argument(
        "--batch: a file with a column payment_kind, link_id or postings needs its own payment "
        "IDs");
  header->supplied = values_.size();
  for (size_t place = values_.size(); place < all.size(); ++place)
    if (!header->columns[place].part && is_currency_heading(all[place]) &&
        !header->columns[place].name.ends_with(kNotRead))
      currency_places_.push_back(place);
  return header;
}

void SuppliedColumns::add_fields(const FileHeader& header, CsvRecord& record) const {
  CASBOOK_ASSERT(header.supplied == values_.size());
  record.fields.insert(record.fields.begin(), values_.begin(), values_.end());
  for (size_t& place : record.stray_quotes) place += values_.size();
}

Result<void> SuppliedColumns::complete_row(const FileHeader& header, CsvRecord& record) const {
  const size_t reference = header.find(&OrderText::reference);
  // A rejects file is read with the blanks of its references, and must give the same IDs.
  if (!options_.batch.empty() && header.has(&OrderText::reference) &&
      reference < record.fields.size())
    record.fields[reference] = std::string(trim_blanks(record.fields[reference]));
  const size_t ledger = header.find(&OrderText::ledger);
  if (options_.ledger.empty() || !header.has(&OrderText::ledger) || ledger >= record.fields.size())
    return {};
  if (ledger >= header.supplied) {
    // At the very end of the file, an empty cell may be a truncated one.
    const bool may_be_cut =
        !record.has_line_end && ledger + 1 == record.fields.size() && !record.is_last_field_quoted;
    if (may_be_cut || !trim_blanks(record.fields[ledger]).empty()) return {};
    record.fields[ledger] = options_.ledger;
  }
  for (const size_t place : currency_places_) {
    const std::string_view named =
        place < record.fields.size() ? trim_blanks(record.fields[place]) : "";
    // One template says with these words which of two currency columns the amount is in.
    if (named.empty() || is_same_code(named, "source") || is_same_code(named, "target") ||
        is_currency_of(named, options_.ledger))
      continue;
    return base::bad_argument("line " + std::to_string(record.line) + ": --ledger is " +
                              base::quoted(options_.ledger) + ", but the column " +
                              base::quoted(header.columns[place].name) + " has " +
                              base::quoted(named) +
                              ". This run paid nothing. casbook does not convert currencies. Name "
                              "the column with the amount's currency: --column ledger=HEADING");
  }
  return {};
}

}  // namespace casbook::files
