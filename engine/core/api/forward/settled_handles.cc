#include "api/forward/settled_handles.h"

#include "api/forward/book_reads.h"

namespace casbook::api {

namespace {

bool is_handle_settled(const Core& core, Account account) {
  if (account.stamp == 0) return true;
  return !core.handles.is_stale(account) && is_opening_settled(core, opening_of(core, account));
}

Result<std::shared_ptr<Core>> catch_up_for_handles(BookAccess::Impl& book,
                                                   const CallOptions& options) {
  const auto reached = await_leaders_position(book, options.deadline_ns);
  if (reached) return book.share();
  if (!options.may_have_run && reached.error().code != Code::wait_timeout) return reached.error();
  return base::error_of(Code::outcome_unknown, base::cause_of(reached.error()));
}

}  // namespace

Result<std::shared_ptr<Core>> settle_handles(BookAccess::Impl& book,
                                             std::span<const Payment> payments,
                                             const CallOptions& options) {
  auto core = book.share();
  for (const Payment& payment : payments)
    for (const Posting& posting : book::postings_of(payment))
      if (!is_handle_settled(*core, posting.account)) return catch_up_for_handles(book, options);
  return core;
}

Result<std::shared_ptr<Core>> settle_handles(BookAccess::Impl& book, Account account,
                                             const CallOptions& options) {
  auto core = book.share();
  if (!is_handle_settled(*core, account)) return catch_up_for_handles(book, options);
  return core;
}

}  // namespace casbook::api
