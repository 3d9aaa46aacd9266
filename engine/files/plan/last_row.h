// Judges a last row that has no line end. RFC 4180 allows such a row, but an interrupted download
// leaves one too. Only its last field can have lost something.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

enum class RowEnd {
  complete,  // nothing is missing, or only text that does not change what is paid
  doubtful,  // a longer last field would be valid too, and would change what is paid
  cut,
};

class LastRow {
 public:
  explicit LastRow(const Plan& plan) : plan_(plan), decimals_(plan.ledgers.size()) {}

  // Takes note of a row that has a line end.
  void learn(const CsvRecord& record);
  // `decimal_mark` is the one that an option or the earlier amounts show, or 0.
  // Precondition: the record has no line end.
  RowEnd judge(const CsvRecord& record, char decimal_mark) const;
  // Precondition: judge() has found the record doubtful.
  DoubtfulEnd describe(const CsvRecord& record) const;

 private:
  using Decimals = std::pair<char, size_t>;  // mark and count

  bool is_complete_amount(const OrderText& text, char decimal_mark) const;
  RowEnd judge_ledger(std::string_view name) const;
  bool is_complete_field(const CsvRecord& record, char decimal_mark) const;

  const Plan& plan_;
  // What all amounts of a ledger have in common. It is {} if they differ.
  std::vector<std::optional<Decimals>> decimals_;
  std::optional<std::string> previous_;  // the last field of the row above
  bool has_last_values_ = false;         // some row above has a value in the last column
};

}  // namespace casbook::files
