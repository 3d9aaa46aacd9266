#include "cli/asked_to_write.h"

#include "api/book_impl.h"
#include "base/error.h"

namespace casbook::cli {

Error asked_to_write(const Book& book, const Error& error) {
  if (error.code != Code::ledger_missing && error.code != Code::account_missing &&
      error.code != Code::hold_missing && error.code != Code::payment_missing &&
      error.code != Code::past_missing)
    return error;
  const ClusterStatus cluster = book.status().cluster;
  if (!cluster.clustered || cluster.leads || cluster.forwards) return error;
  return api::not_leader(*BookAccess::core_of(book));
}

Result<void> catch_up_if_forwarding(const Book& book, std::chrono::milliseconds timeout) {
  const auto core = BookAccess::core_of(book);
  if (!core->forwards() || api::check_leading(*core)) return {};
  const auto position = book.confirm_read(timeout);
  if (position) return {};
  const Error& error = position.error();
  return error.code == Code::wait_timeout ? base::error_of(Code::not_leader, error.detail) : error;
}

}  // namespace casbook::cli
