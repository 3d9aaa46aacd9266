// Whether a row is to be paid now, judged by its dates and its status.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Returns whether the row was not due at that time, in any zone.
bool is_due_after(const PlannedRow& row, int64_t time_ms);

class DueRows {
 public:
  explicit DueRows(const FileOptions& options);

  // The times are in ISO 8601, or empty. One without a zone is in this host's zone. `time` counts
  // only without an execution date. Errors: payment_from_future.
  Result<void> check_dates(const std::string& execution_date, const std::string& time) const;
  // Errors: bad_argument unless --pay-status lists it.
  Result<void> check_status(std::string_view status) const;

 private:
  int64_t local_now_ms(std::string_view time) const;
  bool is_later_day(const std::string& time) const;

  const FileOptions& options_;
  int64_t zone_ms_ = 0;  // by which this host is ahead of UTC
};

}  // namespace casbook::files
