// Rows in which a spreadsheet adds up the rows above them. They are checked, and are not booked.
#pragma once

#include <unordered_map>

#include "files/plan/apply_plan.h"
#include "support/amount_text.h"

namespace casbook::files {

// Returns whether the text begins or ends with a word such as "Total".
bool is_total_label(std::string_view text);
// Returns whether it can be nothing else, like "Total EUR" and unlike "Total Energies".
bool is_plain_total_label(std::string_view text, std::string_view ledger);

// The sums that a totals row may have: of all rows above it, or of those since any earlier one.
class Subtotals {
 public:
  // `total` and `rows` are of all rows so far. Returns how many rows the amount adds up.
  std::optional<uint64_t> match(Sum amount, Sum total, uint64_t rows);

 private:
  std::unordered_map<uint64_t, uint64_t> rows_at_{{0, 0}};  // by the low word of an earlier total
};

// A totals row of payments has an amount, and only labels in place of the ID and the accounts. An
// account that the book has is never a label.
class TotalsRows {
 public:
  TotalsRows(Plan& plan, const PlanOptions& options, client::CommandBook& book)
      : plan_(plan), options_(options), book_(book), subtotals_(plan.ledgers.size()) {}

  // Returns true for such a row, and bad_argument if it has a label and a wrong sum.
  // Precondition: the plan has counted exactly the rows above.
  Result<bool> take(const CsvRecord& record);

 private:
  bool is_label_or_empty(const CsvRecord& record, OrderPart part) const;
  std::optional<uint32_t> find_summed_ledger(std::string_view name) const;

  Plan& plan_;
  const PlanOptions& options_;
  client::CommandBook& book_;
  std::vector<Subtotals> subtotals_;  // of each ledger
  bool has_warned_ = false;
};

}  // namespace casbook::files
