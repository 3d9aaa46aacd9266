#include "cli/book_size.h"

namespace casbook::cli {

std::string size_text(const BookStatus& status) {
  return status.path + ", " + std::to_string(status.bytes >> 20) + " MiB";
}

Json limits_of(const BookStatus& status, bool as_json) {
  if (!as_json)
    return {{"book", status.name},
            {"path", size_text(status)},
            {"accounts", status.accounts_max},
            {"payments", std::to_string(status.payments_max) + " in memory"},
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
          {"holds", status.holds_max},
          {"leases", status.leases_max},
          {"sessions", status.sessions_max},
          {"records", status.records_max},
          {"ledgers", status.ledgers_max}};
}

}  // namespace casbook::cli
