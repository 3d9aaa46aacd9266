// Parses the rows of a file and decides whether each can be sent.
#pragma once

#include "files/formats/regional_formats.h"
#include "files/plan/apply_plan.h"
#include "files/plan/batch_ids.h"
#include "files/plan/due_rows.h"
#include "files/plan/last_row.h"

namespace casbook::files {

class RowJudge {
 public:
  // Counts rows and totals in the plan.
  RowJudge(Plan& plan, const FileOptions& options, service::LedgerService& book)
      : plan_(plan),
        header_(plan.form.header),
        options_(options),
        book_(book),
        due_rows_(plan, options),
        last_row_(plan) {}

  // Fails if the record's fields cannot be separated or may be truncated.
  Result<void> check_fields(const CsvRecord& record);
  // Rewrites ids that the book has under another reading of the file's code page.
  void take_stored_readings(PlannedRow& row);
  // Fills in the row's ledger, amount, time and batch ID. `order` points into the row. An io_error
  // refuses the whole file.
  Result<uint32_t> read(PlannedRow& row, service::NamedRequest& order);
  // Rewrites the row's amount if it would be parsed differently in a rejects file.
  void settle_amount(PlannedRow& row);
  // Returns what refuses the whole file.
  Result<void> check_file() const { return lookups_ ? marks_.check() : lookups_; }

 private:
  RowEnd judge_end(const CsvRecord& record);
  bool has_right_width(const CsvRecord& record);
  // Returns nothing for an unused ID, and after a failure, which check_file() then returns.
  std::optional<PaymentInfo> find_answer(const PaymentId& id);
  bool is_paid(const service::NamedRequest& order);
  Result<void> read_amount(const OrderText& text, PlannedRow& row);
  Result<std::string> read_time(OrderPart part, PlannedRow& row) const;

  Plan& plan_;
  const FileHeader& header_;
  const FileOptions& options_;
  service::LedgerService& book_;
  DueRows due_rows_;
  LastRow last_row_;
  std::optional<BatchIds> batch_ids_;
  Result<void> lookups_;
  bool has_seen_row_ = false;
  size_t first_width_ = 0;
  DecimalMarks marks_{plan_.form, options_};
};

}  // namespace casbook::files
