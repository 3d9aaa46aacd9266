#include "api/forward/current_host.h"

#include "api/book_impl.h"
#include "base/error.h"

namespace casbook::api {

Result<void> confirm_current(const Book& book, std::chrono::milliseconds timeout) {
  const auto core = BookAccess::core_of(book);
  const bool can_ask =
      BookAccess::impl_of(book).forwards(*core) && core->attachment && timeout.count() > 0;
  if (can_ask ? static_cast<bool>(book.confirm_read(timeout)) : !book.staleness()) return {};
  return base::error_of(Code::not_leader,
                        "this host may be out of date, so it cannot tell whether the payment "
                        "exists. Retry, or ask another host");
}

}  // namespace casbook::api
