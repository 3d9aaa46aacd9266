// The calls of a session that open and change ledgers and accounts.
#include <strings.h>

#include "api/forward/session_forwarding.h"
#include "api/level_waiter.h"
#include "base/probe.h"
#include "base/sleep.h"
#include "log/log_reader.h"

namespace casbook {

namespace {

using SessionImpl = SessionAccess::Impl;

// Each part of a forwarded list of openings has the whole timeout.
constexpr size_t kOpeningsForwardedAtOnce = 4096;

Until until_of_change(const SessionImpl& impl, const ChangeOptions& how) {
  return {how.level.value_or(impl.book->default_level(*impl.place->core)), how.timeout};
}

// A stopped book and a follower say what they are, whichever level the call asks for.
Result<void> expect_change_possible(SessionImpl& impl, Level level) {
  auto given = impl.expect_level(level);
  if (given || given.error().code != Code::level_unavailable) return given;
  const api::Core& core = *impl.place->core;
  if (auto leading = api::check_leading(core); !leading) return leading;
  const bool is_open = core.store.control().gate.load_acquire() & 1;  // [gate]
  return is_open ? given : core.store.closed_code();
}

// Returns a position that covers all that a call has just done or seen, or none if its answer does
// not depend on the book. A call that found its change in force relies on another caller's commit.
template <class T>
Position position_behind(const SessionImpl& impl, const Result<T>& answer) {
  return answer ? log::last_position(impl.place->core->store) : Position{answer.error().position};
}

// The position may lie after the call's own commit, so its loss does not show that the call is
// undone.
template <class T>
void await_change(api::LevelWaiter& waiter, Position position, Result<T>& answer) {
  if (position == Position{} || base::mutated(base::Mutant::account_change_unawaited)) return;
  const auto reached = waiter.wait(position);
  if (reached) return;
  Error failure = reached.error();
  failure.code = Code::outcome_unknown;
  answer = std::move(failure);
}

// Commits `work` on this host, and waits for the level.
template <class Work>
auto change_here(SessionImpl& impl, const ChangeOptions& how, Work work)
    -> decltype(work(*impl.place)) {
  const Until until = until_of_change(impl, how);
  if (auto given = expect_change_possible(impl, *until.level); !given) return given.error();
  const SessionImpl::ResizeWait patience(impl, until.timeout);
  auto answer = impl.commit(work);
  if (until.level == Level::memory) return answer;
  api::LevelWaiter waiter(*impl.book, until);
  await_change(waiter, position_behind(impl, answer), answer);
  return answer;
}

// Commits `work` on this host, or forwards `call`, which does the same.
template <class Call, class Work>
Result<void> change_anywhere(SessionImpl& impl, const Call& call, const ChangeOptions& how,
                             Work work) {
  const auto checked_work = [&](SessionImpl::Place& at) -> Result<void> {
    if (at.core->handles.is_stale(call.account)) return api::stale_handle_error();
    return work(at);
  };
  const auto forward = [&](api::CallOptions options) -> Result<void> {
    const auto core = api::settle_handles(*impl.book, call.account, options);
    if (!core) return core.error();
    if ((*core)->handles.is_stale(call.account)) return api::stale_handle_error();
    options.unchanged_since = how.unchanged_since;
    return impl.forward(call, options);
  };
  return impl.anywhere(how.timeout, [&] { return change_here(impl, how, checked_work); }, forward);
}

template <class Call>
Result<void> set_closed_anywhere(SessionImpl& impl, const Call& call, const ChangeOptions& how) {
  return change_anywhere(impl, call, how, [&](SessionImpl::Place& at) {
    return at.core->accounts.set_closed(at.writer, call.account,
                                        std::is_same_v<Call, api::CloseAccountCall>,
                                        base::wall_clock_ms(), how.unchanged_since);
  });
}

auto make_opening(const AccountId& id, const AccountOptions& options) {
  return [&](SessionImpl::Place& at) {
    return at.core->accounts.open(at.writer, id, options, base::wall_clock_ms());
  };
}

// One call of Session::open_accounts().
class OpeningList {
 public:
  OpeningList(SessionImpl& impl, std::span<const AccountId> ids, const AccountOptions& options,
              Until until)
      : impl_(impl),
        ids_(ids),
        options_(options),
        until_(until),
        answers_(ids.size(), Code::not_leader) {}

  std::vector<Result<Account>> run() && {
    const bool may_forward = impl_.forwards() && until_.timeout.count() > 0;
    if (!may_forward || impl_.leads()) open_here();
    if (may_forward) forward_unsettled();
    return std::move(answers_);
  }

 private:
  void open_here() {
    if (const auto given = expect_change_possible(impl_, *until_.level); !given) {
      std::ranges::fill(answers_, given.error());
      return;
    }
    std::vector<Position> positions(ids_.size());
    for (size_t i = 0; i < ids_.size(); ++i) {
      answers_[i] =
          i > 0 && stops_list(answers_[i - 1]) ? answers_[i - 1] : open_patiently(ids_[i]);
      positions[i] = position_behind(impl_, answers_[i]);
    }
    if (until_.level == Level::memory) return;
    api::LevelWaiter waiter(*impl_.book, until_);
    // The last one comes first, because it usually vouches for all the others.
    for (size_t i = ids_.size(); i-- > 0;) await_change(waiter, positions[i], answers_[i]);
  }

  // Returns whether each further opening would only wait for the same failure.
  static bool stops_list(const Result<Account>& answer) {
    return !answer && (api::is_shut(answer.error()) || answer.error().code == Code::backpressure ||
                       answer.error().code == Code::book_full);
  }

  // A long list fills the ring faster than the daemon empties it.
  Result<Account> open_patiently(const AccountId& id) {
    const int64_t deadline_ns = api::deadline_after(until_.timeout);
    const SessionImpl::ResizeWait patience(impl_, until_.timeout);
    for (;; base::sleep_ns(base::kNsPerMs)) {
      auto answer = impl_.commit(make_opening(id, options_));
      if (answer || answer.error().code != Code::backpressure ||
          base::monotonic_ns() >= deadline_ns)
        return answer;
    }
  }

  bool is_unsettled(size_t index) const {
    if (answers_[index]) return false;
    const Code code = answers_[index].error().code;
    return api::passes_with_failover(code) || code == Code::backpressure;
  }

  // Progress: each round settles an opening or uses up time.
  void forward_unsettled() {
    int64_t deadline_ns = api::deadline_after(until_.timeout);
    for (size_t first = 0; first < ids_.size() && base::monotonic_ns() < deadline_ns;) {
      forward_part(first, deadline_ns);
      if (is_unsettled(first))
        base::sleep_ns(base::kNsPerMs);
      else
        deadline_ns = api::deadline_after(until_.timeout);
      while (first < ids_.size() && !is_unsettled(first)) ++first;
    }
  }

  void forward_part(size_t first, int64_t deadline_ns) {
    std::vector<std::pair<size_t, api::CallPtr>> calls;
    for (size_t i = first; i < ids_.size() && calls.size() < kOpeningsForwardedAtOnce; ++i) {
      if (!is_unsettled(i)) continue;
      const api::CallOptions options{
          .deadline_ns = deadline_ns,
          .may_have_run = answers_[i].error().code == Code::outcome_unknown};
      calls.emplace_back(i,
                         impl_.caller().submit(api::OpenAccountCall{ids_[i], options_}, options));
    }
    for (const auto& [index, call] : calls) answers_[index] = impl_.await_answer<Account>(*call);
  }

  SessionImpl& impl_;
  const std::span<const AccountId> ids_;
  const AccountOptions& options_;
  const Until until_;
  std::vector<Result<Account>> answers_;
};

// Accounts::open_ledger() does not check this, because a slot that moves brings its ledgers along,
// and a stored book may have two such names.
Result<void> expect_distinct_ledger(const book::Accounts& accounts, std::string_view name) {
  if (accounts.find_ledger(name)) return {};
  const std::string wanted(name);
  for (uint32_t i = 0; i < accounts.ledgers_opened(); ++i)
    if (const auto other = accounts.ledger_at(i);
        other && other->name != wanted && strcasecmp(other->name.c_str(), wanted.c_str()) == 0)
      return base::bad_argument(
          "ledger name " + wanted + ": the book has " + other->name +
          ", whose name differs only in case. Use that one, or choose another name");
  return {};
}

}  // namespace

Result<LedgerInfo> Session::open_ledger(std::string_view name, uint32_t scale,
                                        const ChangeOptions& how) {
  const auto open = [&](Impl::Place& at) -> Result<LedgerInfo> {
    if (auto distinct = expect_distinct_ledger(at.core->accounts, name); !distinct)
      return distinct.error();
    return at.core->accounts.open_ledger(at.writer, name, scale, base::wall_clock_ms());
  };
  return impl_->here_or_forwarded(
      how.timeout, [&] { return change_here(*impl_, how, open); },
      [&] { return api::OpenLedgerCall{std::string(name), scale}; });
}

Result<Account> Session::open_account(const AccountId& id, const AccountOptions& options,
                                      const ChangeOptions& how) {
  return impl_->here_or_forwarded(
      how.timeout, [&] { return change_here(*impl_, how, make_opening(id, options)); },
      [&] { return api::OpenAccountCall{id, options}; });
}

std::vector<Result<Account>> Session::open_accounts(std::span<const AccountId> ids,
                                                    const AccountOptions& options,
                                                    const ChangeOptions& how) {
  const api::SessionEntry entry(impl_->user);
  if (!entry) return {ids.size(), Code::session_busy};
  return OpeningList(*impl_, ids, options, until_of_change(*impl_, how)).run();
}

Result<void> Session::set_limits(Account account, const AccountLimits& limits,
                                 const ChangeOptions& how) {
  return change_account(account, {.limits = limits}, how);
}

Result<void> Session::change_account(Account account, const AccountChange& change,
                                     const ChangeOptions& how) {
  return change_anywhere(
      *impl_, api::ChangeAccountCall{account, change}, how, [&](Impl::Place& at) {
        return at.core->accounts.change(at.writer, account, change, base::wall_clock_ms(),
                                        how.unchanged_since);
      });
}

Result<void> Session::close_account(Account account, const ChangeOptions& how) {
  return set_closed_anywhere(*impl_, api::CloseAccountCall{account}, how);
}

Result<void> Session::reopen_account(Account account, const ChangeOptions& how) {
  return set_closed_anywhere(*impl_, api::ReopenAccountCall{account}, how);
}

}  // namespace casbook
