#include "service/asked_to_write.h"

#include "api/book_impl.h"
#include "base/error.h"

#include <thread>

namespace casbook::service {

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

Result<Writer> open_writer(const std::string& name, const std::string& directory,
                           std::chrono::milliseconds timeout) {
  auto book = Book::attach(name, directory);
  if (!book) return book.error();
  if (auto current = catch_up_if_forwarding(*book, timeout); !current) return current.error();
  auto session = book->open_session(Level::memory);
  if (!session) return session.error();
  return Writer{std::move(*book), std::move(*session)};
}

bool await_leading(const Book& book, std::chrono::steady_clock::time_point until) {
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
    const ClusterStatus cluster = book.activity().cluster;
    if (!cluster.clustered || cluster.leads) return true;
    if (cluster.forwards) {
      const auto left = until - std::chrono::steady_clock::now();
      return static_cast<bool>(
          book.confirm_read(std::chrono::ceil<std::chrono::milliseconds>(left)));
    }
    if ((cluster.leader != 0 && cluster.leader != cluster.node) ||
        std::chrono::steady_clock::now() >= until)
      return false;
  }
}

}  // namespace casbook::service
