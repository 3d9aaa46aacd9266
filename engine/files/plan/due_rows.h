// Whether a row is to be paid now, judged by its dates and its status.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Returns whether the row was not due at that time, in any zone.
bool is_due_after(const PlannedRow& row, int64_t time_ms);

bool is_known_status(std::string_view text);
// Returns the row's status if that says that it is still to be paid, and otherwise "".
std::string_view find_waiting_status(const FileHeader& header, const PlannedRow& row);

class DueRows {
 public:
  DueRows(Plan& plan, const FileOptions& options);

  // `execution_date` is in ISO 8601, or empty. A date without a zone is one of this host's zone.
  // Errors: payment_from_future; bad_argument for a status that is not payable, or a date that
  // cannot be read. Each names the option that overrides it.
  // It also fills in the row's due days.
  Result<void> check(PlannedRow& row, const std::string& execution_date);
  // Precondition: check() has accepted the row, and the book has not paid it.
  void doubt_paid_status(const PlannedRow& row) const;
  bool is_later_day(const std::string& time) const;

 private:
  // Returns in ISO 8601 what a date can mean. 03/04/2026 has two readings without --dates.
  std::vector<std::string> list_readings(std::string_view date) const;
  int64_t local_now_ms(std::string_view time) const;
  Result<void> check_execution_date(const std::string& date) const;
  Result<void> check_payment_date(const std::string& heading, std::string_view date) const;
  Result<void> check_status(const PlannedRow& row) const;

  Plan& plan_;
  const FileOptions& options_;
  int64_t zone_ms_ = 0;  // by which this host is ahead of UTC
  bool has_warned_of_time_ = false;
};

}  // namespace casbook::files
