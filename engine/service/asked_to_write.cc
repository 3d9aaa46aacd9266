#include "service/asked_to_write.h"

#include "api/book_impl.h"
#include "base/error.h"

#include <thread>

namespace casbook::service {

Result<void> catch_up_if_following(const Book& book, std::chrono::milliseconds timeout) {
  const auto core = BookAccess::core_of(book);
  if (api::check_leading(*core)) return {};
  const auto position = book.confirm_read(timeout);
  if (position) return {};
  const Error& error = position.error();
  return error.code == Code::wait_timeout ? base::error_of(Code::not_leader, error.detail) : error;
}

Result<Writer> open_writer(const std::string& name, const std::string& directory,
                           std::chrono::milliseconds timeout) {
  auto book = Book::attach(name, directory);
  if (!book) return book.error();
  if (auto current = catch_up_if_following(*book, timeout); !current) return current.error();
  auto session = book->open_session(Level::memory);
  if (!session) return session.error();
  return Writer{std::move(*book), std::move(*session)};
}

bool await_leading(const Book& book, std::chrono::steady_clock::time_point until) {
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
    const ClusterStatus cluster = book.activity().cluster;
    if (!cluster.clustered || cluster.leads) return true;
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
    if (cluster.leader != 0 && cluster.leader != cluster.node)
      return static_cast<bool>(book.confirm_read(left));
    if (left.count() <= 0) return false;
  }
}

}  // namespace casbook::service
