#include "cli/book_size.h"

#include "base/window.h"
#include "support/time_text.h"

namespace casbook::cli {

std::string size_text(const BookStatus& status) {
  return status.path + ", " + std::to_string(status.bytes >> 20) + " MiB";
}

std::string payments_text(const BookStatus& status) {
  const std::string long_ids =
      std::to_string(status.payments_max_long_ids) + " with IDs of more than 16 bytes";
  if (status.window == kWindowForever)
    return std::to_string(status.payments_max) + " in memory, or " + long_ids +
           ", remembered forever";
  char rate[64];
  std::snprintf(rate, sizeof rate, "%.3g", status.payments_per_second_sustained);
  return std::to_string(status.payments_max) + " in " + base::format_window(status.window) + ", " +
         rate + " per second, or " + long_ids;
}

Json limits_of(const BookStatus& status, bool as_json) {
  if (!as_json)
    return {{"book", status.name},
            {"path", size_text(status)},
            {"accounts", status.accounts_max},
            {"payments", payments_text(status)},
            {"leases", status.leases_max},
            {"holds", status.holds_max},
            {"sessions", status.sessions_max},
            {"records", status.records_max},
            {"ledgers", status.ledgers_max}};
  return {{"book", status.name},
          {"path", status.path},
          {"bytes", status.bytes},
          {"accounts", status.accounts_max},
          {"payments", status.payments_max},
          {"payments_long_ids", status.payments_max_long_ids},
          {"window", base::format_window(status.window)},
          {"window_seconds", in_seconds(status.window)},
          {"holds", status.holds_max},
          {"payments_per_second_sustained", status.payments_per_second_sustained},
          {"leases", status.leases_max},
          {"sessions", status.sessions_max},
          {"records", status.records_max},
          {"ledgers", status.ledgers_max}};
}

}  // namespace casbook::cli
