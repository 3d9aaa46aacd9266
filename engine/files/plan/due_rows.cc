#include "files/plan/due_rows.h"

#include <algorithm>
#include <ctime>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "support/time_text.h"

namespace casbook::files {

bool is_due_after(const PlannedRow& row, int64_t time_ms) {
  constexpr int64_t kZoneAheadMsMax = 14 * 3'600'000;
  return !row.due_days.empty() &&
         parse_time(row.due_days[0]).value_or(0) > time_ms + kZoneAheadMsMax;
}

DueRows::DueRows(const FileOptions& options) : options_(options) {
  const time_t now = std::time(nullptr);
  tm local{};
  localtime_r(&now, &local);
  zone_ms_ = local.tm_gmtoff * 1000;
}

// Returns the present on the scale on which parse_time() reads `time`.
int64_t DueRows::local_now_ms(std::string_view time) const {
  const bool has_zone = time.find_first_of("Zz+-UG", std::size("2026-03-")) != time.npos;
  return base::wall_clock_ms() + (has_zone ? 0 : zone_ms_);
}

// A time of day without a zone may be in UTC, and its clock may be a little ahead of this host's.
bool DueRows::is_later_day(const std::string& time) const {
  constexpr int64_t kClockToleranceMs = 120'000;
  const auto time_ms = parse_time(time);
  if (!time_ms) return false;
  if (!is_whole_day(time) && *time_ms <= base::wall_clock_ms() + kClockToleranceMs) return false;
  const int64_t left_of_today_ms = kDayMs - (base::wall_clock_ms() + zone_ms_) % kDayMs;
  return *time_ms >= local_now_ms(time) + left_of_today_ms;
}

Result<void> DueRows::check_dates(const std::string& execution_date,
                                  const std::string& time) const {
  const bool is_due = execution_date.empty()
                          ? time.empty() || !is_later_day(time)
                          : *parse_time(execution_date) <= local_now_ms(execution_date);
  if (is_due) return {};
  return base::error_of(Code::payment_from_future,
                        "the row is not due until " +
                            (execution_date.empty() ? time : execution_date) +
                            ". Apply the rejects file then, or pass --column execution_date=");
}

Result<void> DueRows::check_status(std::string_view status) const {
  const auto is_same = [&](const std::string& listed) {
    return is_same_code(trim_blanks(listed), status);
  };
  if (options_.payable_statuses.empty() ? status.empty()
                                        : std::ranges::any_of(options_.payable_statuses, is_same))
    return {};
  return base::bad_argument("the status is " + base::quoted(status) +
                            ", which --pay-status does not list");
}

}  // namespace casbook::files
