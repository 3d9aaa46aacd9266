// Rows in which a spreadsheet adds up the payments above them.
//
// Such a row has an amount, but no payment ID and no account, except that any cell may hold a label
// such as "Total". An account that the book has is never a label.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

class TotalsRows {
 public:
  TotalsRows(Plan& plan, service::LedgerService& book)
      : plan_(plan), book_(book), earlier_totals_(plan.ledgers.size()) {}

  // Returns true for a row that has the sum of all rows above, or of the rows since the last totals
  // row. Returns bad_argument for a labelled row with another amount, and notes that as the file's
  // objection. Precondition: the plan has counted exactly the rows above.
  Result<bool> take(const CsvRecord& record);

 private:
  bool is_label_or_empty(const CsvRecord& record, OrderPart part) const;
  bool has_only_amount(const CsvRecord& record) const;
  std::optional<uint32_t> find_summed_ledger(std::string_view name) const;
  bool is_sum(std::string_view amount, uint32_t ledger) const;

  Plan& plan_;
  service::LedgerService& book_;
  std::vector<Amount> earlier_totals_;  // of each ledger, at its last totals row
  bool has_warned_ = false;
};

}  // namespace casbook::files
