// The calls of a session that open and change ledgers and accounts.
#include "api/forward/session_forwarding.h"

namespace casbook {

namespace {

// A forwarded call returns only when its opening is durable, so the leader need not wait.
template <class T>
Result<T> once_safe(const BookAccess::Impl& book, const api::Core& core, Result<T> opened) {
  return book.is_pinned() ? opened : api::once_covered(core, std::move(opened));
}

}  // namespace

Result<LedgerInfo> Session::open_ledger(std::string_view name, uint32_t scale) {
  const auto open = [&](Impl::Place& at) -> Result<LedgerInfo> {
    return once_safe(*impl_->book, *at.core,
                     at.core->accounts.open_ledger(at.writer, name, scale, base::wall_clock_ms()));
  };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit_with_room(open); },
      [&] {
        return api::OpenLedgerCall{std::string(name), scale};
      });
}

Result<Account> Session::open_account(const AccountId& id, const AccountOptions& options) {
  const auto open = [&](Impl::Place& at) -> Result<Account> {
    return once_safe(*impl_->book, *at.core,
                     at.core->accounts.open(at.writer, id, options, base::wall_clock_ms()));
  };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit_with_room(open); },
      [&] {
        return api::OpenAccountCall{id, options};
      });
}

Result<void> Session::set_limits(Account account, const AccountLimits& limits) {
  return change_account(account, {.limits = limits});
}

Result<void> Session::change_account(Account account, const AccountChange& change) {
  const auto work = [&](Impl::Place& at) {
    return at.core->accounts.change(at.writer, account, change, base::wall_clock_ms());
  };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit(work); },
      [&] {
        return api::ChangeAccountCall{account, change};
      });
}

Result<void> Session::close_account(Account account) {
  const auto work = [&](Impl::Place& at) {
    return at.core->accounts.close(at.writer, account, base::wall_clock_ms());
  };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit(work); },
      [&] { return api::CloseAccountCall{account}; });
}

Result<void> Session::reopen_account(Account account) {
  const auto work = [&](Impl::Place& at) {
    return at.core->accounts.reopen(at.writer, account, base::wall_clock_ms());
  };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit(work); },
      [&] { return api::ReopenAccountCall{account}; });
}

}  // namespace casbook
