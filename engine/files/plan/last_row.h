// Judges a last row that has no line end. RFC 4180 allows such a row, but an interrupted download
// leaves one too. Only its last field can have lost something.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

class LastRow {
 public:
  LastRow(const Plan& plan, const FileOptions& options)
      : plan_(plan),
        decimals_(plan.ledgers.size()),
        is_mark_known_(plan.form.separator == ',' || !options.decimal.empty()) {}

  // Takes each row in turn. Returns its last field if a longer one would be valid too, and would
  // change what is paid.
  std::optional<DoubtfulEnd> judge(const CsvRecord& record);

 private:
  using Decimals = std::pair<char, size_t>;  // mark and count

  void learn(const CsvRecord& record);
  bool is_complete_amount(const OrderText& text) const;
  bool is_complete_field(const CsvRecord& record) const;

  const Plan& plan_;
  // What all amounts of a ledger have in common. It is {} if they differ.
  std::vector<std::optional<Decimals>> decimals_;
  bool is_mark_known_;                   // without the last row
  std::optional<std::string> previous_;  // the last field of the row above
  bool has_last_values_ = false;         // some row above has a value in the last column
};

}  // namespace casbook::files
