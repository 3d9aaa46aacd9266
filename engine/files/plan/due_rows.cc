#include "files/plan/due_rows.h"

#include <algorithm>
#include <ctime>

#include "base/clock.h"
#include "base/error.h"
#include "base/quote.h"
#include "files/formats/headings.h"
#include "files/formats/regional_formats.h"
#include "support/time_text.h"

namespace casbook::files {

namespace {

constexpr std::string_view kWaitingStatuses[] = {
    "new",    "open",     "pending",  "unpaid",     "due",        "ready",     "ok",
    "active", "approved", "accepted", "authorised", "authorized", "confirmed", "released"};
// These are payable too, because another system's finished payments may be booked here.
constexpr std::string_view kPaidStatuses[] = {
    "completed", "complete", "successful", "succeeded", "success", "executed", "processed",
    "settled",   "booked",   "posted",     "paid",      "sent",    "done"};
// For a column that may hold something other than a status.
constexpr std::string_view kUnpayableStatuses[] = {
    "failed",   "failure", "error",   "cancelled", "canceled", "rejected", "declined",
    "denied",   "refused", "void",    "voided",    "reversed", "reverted", "returned",
    "refunded", "expired", "blocked", "onhold",    "draft",    "deleted"};

bool is_among(std::span<const std::string_view> statuses, std::string_view status) {
  return std::ranges::contains(statuses, simplify_heading(status));
}

// Returns whether the text has a year, and it is an earlier one than the present year.
bool has_past_year(std::string_view text) {
  const std::string this_year = format_time(base::wall_clock_ms()).substr(0, 4);
  for (size_t at = text.find_first_of("0123456789"); at != text.npos;) {
    const size_t end = std::min(text.find_first_not_of("0123456789", at), text.size());
    if (end - at == 4) return text.substr(at, 4) < this_year;
    at = text.find_first_of("0123456789", end);
  }
  return false;
}

std::vector<size_t> list_status_places(const FileHeader& header) {
  std::vector<size_t> places = header.possible_statuses;
  if (header.has(&OrderText::status)) places.push_back(header.find(&OrderText::status));
  return places;
}

}  // namespace

bool is_known_status(std::string_view text) {
  return is_among(kWaitingStatuses, text) || is_among(kPaidStatuses, text) ||
         is_among(kUnpayableStatuses, text);
}

std::string_view find_waiting_status(const FileHeader& header, const PlannedRow& row) {
  for (const size_t place : list_status_places(header))
    if (is_among(kWaitingStatuses, row.fields[place])) return row.fields[place];
  return {};
}

DueRows::DueRows(Plan& plan, const FileOptions& options) : plan_(plan), options_(options) {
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

Result<void> DueRows::check_execution_date(const std::string& date) const {
  if (date.empty()) return {};
  const auto due_ms = parse_time(date);
  if (!due_ms)
    return base::bad_argument("execution_date: expected a date such as 2026-03-01, got " +
                              base::quoted(date));
  if (*due_ms <= local_now_ms(date)) return {};
  return base::error_of(Code::payment_from_future,
                        "the row is not due until " + date + ". Apply the rejects file then");
}

std::vector<std::string> DueRows::list_readings(std::string_view date) const {
  const auto only = to_iso_time(date, options_.dates);
  auto times =
      only ? std::vector{*only} : std::vector{*to_iso_time(date, "dmy"), *to_iso_time(date, "mdy")};
  std::erase_if(times, [](const std::string& time) { return !parse_time(time); });
  return times;
}

bool is_due_after(const PlannedRow& row, int64_t time_ms) {
  constexpr int64_t kZoneAheadMsMax = 14 * 3'600'000;
  return !row.due_days.empty() &&
         parse_time(row.due_days[0]).value_or(0) > time_ms + kZoneAheadMsMax;
}

// A date like 03/04/2026 passes if neither of its readings is a later day.
Result<void> DueRows::check_payment_date(const std::string& heading, std::string_view date) const {
  if (date.find_first_of("0123456789") == date.npos) return {};
  const std::vector<std::string> times = list_readings(date);
  const bool is_readable = !times.empty();
  const bool is_later =
      std::ranges::any_of(times, [this](const auto& time) { return is_later_day(time); });
  if (is_readable ? !is_later : has_past_year(date)) return {};
  const std::string found = "column " + base::quoted(heading) + " has " + base::quoted(date);
  const std::string option = "To pay the row regardless of its date, pass --column execution_date=";
  if (!is_readable)
    return base::bad_argument(found +
                              ", which is not a readable date and may be in the future. Write it "
                              "in the form 2026-03-01. " +
                              option);
  return base::error_of(
      Code::payment_from_future,
      found + ", which is in the future. Apply the rejects file on that day. " + option);
}

Result<void> DueRows::check_status(const PlannedRow& row) const {
  const FileHeader& header = plan_.form.header;
  const auto check = [&](size_t place, bool is_status_column) -> Result<void> {
    const std::string_view status = trim_blanks(row.fields[place]);
    const auto is_same = [&](const std::string& named) {
      return simplify_heading(named) == simplify_heading(status);
    };
    if (std::ranges::any_of(options_.payable_statuses, is_same)) return {};
    const bool is_payable = is_status_column
                                ? options_.payable_statuses.empty() &&
                                      (status.empty() || is_among(kWaitingStatuses, status) ||
                                       is_among(kPaidStatuses, status))
                                : !is_among(kUnpayableStatuses, status);
    if (is_payable) return {};
    return base::bad_argument("column " + base::quoted(header.columns[place].name) + " has " +
                              base::quoted(status) +
                              ", so the row is not paid. Pass --pay-status for each status to pay, "
                              "or --column status= to ignore the status");
  };
  if (!options_.payable_statuses.empty() && !header.has(&OrderText::status))
    return base::bad_argument(
        "--pay-status: the file has no status column. Choose one with --column status=HEADING");
  if (header.has(&OrderText::status))
    if (auto checked = check(header.find(&OrderText::status), true); !checked) return checked;
  for (const size_t place : header.possible_statuses)
    if (auto checked = check(place, false); !checked) return checked;
  return {};
}

void DueRows::doubt_paid_status(const PlannedRow& row) const {
  const FileHeader& header = plan_.form.header;
  if (!options_.payable_statuses.empty()) return;
  for (const size_t place : list_status_places(header))
    if (is_among(kPaidStatuses, row.fields[place]))
      return plan_.doubt_row(
          row.line, "column " + base::quoted(header.columns[place].name) + " has " +
                        base::quoted(trim_blanks(row.fields[place])) +
                        ", but the row is a new payment. Pass --pay-status for each status to pay");
}

Result<void> DueRows::check(PlannedRow& row, const std::string& execution_date) {
  const FileHeader& header = plan_.form.header;
  const auto add_days = [&](std::string_view date) {
    for (const std::string& time : list_readings(date)) row.due_days.push_back(time.substr(0, 10));
  };
  if (!execution_date.empty()) add_days(execution_date);
  for (const size_t place : header.possible_due_dates)
    if (!header.columns[place].part) add_days(trim_blanks(row.fields[place]));
  std::ranges::sort(row.due_days);
  if (auto payable = check_status(row); !payable) return payable;
  if (auto due = check_execution_date(execution_date); !due) return due;
  for (const size_t place : header.possible_due_dates)
    if (auto due = check_payment_date(header.columns[place].name, trim_blanks(row.fields[place]));
        !due)
      return due;
  if (!has_warned_of_time_ && !row.time.empty() && is_later_day(row.time)) {
    has_warned_of_time_ = true;
    plan_.doubt(
        "line " + std::to_string(row.line) + ": the time " + row.time +
        " is on a later day, but the time column does not delay a payment. To reject rows that are "
        "not due yet, pass --column execution_date=HEADING");
  }
  return {};
}

}  // namespace casbook::files
