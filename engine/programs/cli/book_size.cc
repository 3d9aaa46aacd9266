#include "cli/book_size.h"

namespace casbook::cli {

std::string size_text(const BookStatus& status) {
  return status.path + ", " + std::to_string(status.bytes >> 20) + " MiB";
}

std::string payments_text(const BookStatus& status) {
  return std::to_string(status.payments_max) + " in memory, or " +
         std::to_string(status.payments_max_long_ids) + " with IDs of more than 16 bytes";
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
          {"holds", status.holds_max},
          {"leases", status.leases_max},
          {"sessions", status.sessions_max},
          {"records", status.records_max},
          {"ledgers", status.ledgers_max}};
}

}  // namespace casbook::cli
