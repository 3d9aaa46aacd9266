#include "api/forward/current_host.h"

#include "api/book_impl.h"
#include "base/error.h"

namespace casbook::api {

namespace {

Error cannot_tell(const std::string& subject) {
  return base::error_of(Code::not_leader,
                        "this host may be out of date, so it cannot tell whether " + subject +
                            " exists. Retry, or ask another host");
}

}  // namespace

Result<void> confirm_current(const Book& book, std::chrono::milliseconds timeout) {
  const auto core = BookAccess::core_of(book);
  const bool can_ask =
      BookAccess::impl_of(book).forwards(*core) && core->attachment && timeout.count() > 0;
  if (can_ask ? static_cast<bool>(book.confirm_read(timeout)) : !book.staleness()) return {};
  return cannot_tell("the payment");
}

Error doubt_absence(const Book& book, const Error& error) {
  constexpr std::pair<Code, const char*> kSubjects[] = {{Code::account_missing, "the account"},
                                                        {Code::ledger_missing, "the ledger"},
                                                        {Code::hold_missing, "the hold"},
                                                        {Code::payment_missing, "the payment"}};
  for (const auto& [code, subject] : kSubjects)
    if (error.code == code && book.staleness()) return cannot_tell(subject);
  return error;
}

}  // namespace casbook::api
