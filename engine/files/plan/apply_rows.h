// Reads the rows of a file, and decides whether each is to be sent now.
#pragma once

#include "files/formats/encoding.h"
#include "files/plan/apply_plan.h"
#include "files/plan/batch_ids.h"
#include "files/plan/due_rows.h"

namespace casbook::files {

class RowJudge {
 public:
  // Counts rows and totals in the plan. Precondition: the plan has its header.
  RowJudge(Plan& plan, const FileOptions& options, client::CommandBook& book);

  // Fills in the row's ledger, amount, time and batch ID, and rejects it if it is not due. `order`
  // points into the row. Errors: bad_argument if the row cannot be read; any from the book.
  Result<uint32_t> read(PlannedRow& row, service::NamedRequest& order);
  // Returns whether sending the order would move no money, because its ID has paid.
  Result<bool> is_paid(const service::NamedRequest& order);

 private:
  Result<void> take_stored_reading(PlannedRow& row);
  Result<void> read_row_amount(PlannedRow& row);
  Result<std::string> read_time(OrderPart part, PlannedRow& row) const;
  Result<std::string> read_times(PlannedRow& row) const;

  Plan& plan_;
  const FileHeader& header_;
  const FileOptions& options_;
  client::CommandBook& book_;
  const DueRows due_rows_;
  const bool ignores_dates_;
  std::optional<BatchIds> batch_ids_;
  std::optional<Misreadings> misreadings_;
};

}  // namespace casbook::files
