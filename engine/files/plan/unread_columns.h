// Judges the columns that a table has and `apply` does not read, by their values.
#pragma once

#include "files/plan/due_rows.h"

namespace casbook::files {

class UnreadColumns {
 public:
  UnreadColumns(const Plan& plan, const PlanOptions& options, const DueRows& dates,
                service::LedgerService& book);

  // Takes a row that would be sent.
  void add(const PlannedRow& row, const service::NamedRequest& order);
  // Returns bad_argument for a column that may change when a row is to be paid, or to whom.
  Result<void> check() const;

 private:
  struct Cell {
    uint64_t line = 0;
    std::string text;
  };
  struct Column {
    size_t place = 0;
    int64_t surplus_of_dates = 0;  // over its other values
    std::string first_future{};
    std::unordered_map<std::string, Cell> first_codes{};    // by new account
    std::unordered_map<std::string, std::string> payees{};  // the first of each code
    std::string first_clash{};
  };

  void add_code(Column& column, const Cell& cell, const service::NamedPosting& posting);

  const FileHeader& header_;
  const DueRows& dates_;
  service::LedgerService& book_;
  const bool judges_dates_;
  const bool judges_banks_;
  std::vector<Column> columns_;
};

}  // namespace casbook::files
