// The reads of a Book that involve the leader, and how far a plain read may lag behind it.
#include "api/forward/book_reads.h"

#include "api/forward/caller.h"
#include "base/error.h"
#include "base/sleep.h"
#include "book/ids/age.h"

namespace casbook::api {
namespace {

Error cannot_tell(const std::string& subject) {
  return base::error_of(Code::not_leader,
                        "this host may be out of date, so it cannot tell whether " + subject +
                            " exists. Retry, or ask another host");
}

}  // namespace

Result<Position> await_leaders_position(BookAccess::Impl& book, int64_t deadline_ns) {
  const auto submit = [&](Caller& caller) { return caller.submit_read(deadline_ns); };
  auto position = ask_leader(book, submit)->outcome();
  if (position || position.error().code != Code::outcome_unknown) return position;
  return base::error_of(Code::wait_timeout, position.error().detail);
}

Result<LeaseStatus> ask_lease_status(BookAccess::Impl& book, std::string_view name,
                                     Position token) {
  const CallPtr call = ask_leader(book, [&](Caller& caller) {
    return caller.submit(LeaseStatusCall{std::string(name), token},
                         preceding_book({deadline_after(kForwardTimeout)}));
  });
  auto status = call->answer<LeaseStatus>();
  if (!status && status.error().code == Code::outcome_unknown)
    return base::error_of(Code::not_leader, status.error().detail);
  if (!status || status->remaining == kNoEndRemaining || has_ended(status->state)) return status;
  status->remaining =
      std::max(status->remaining - call->age_of_answer(), std::chrono::nanoseconds(1));
  return status;
}

// Relaxed: the daemon renews these words every 20 ms.
std::optional<std::chrono::milliseconds> read_staleness(const Core& core) {
  const arena::ForwardingLines& lines = core.mapping->forwarding();
  const auto tolerated_ms = static_cast<int64_t>(lines.tolerated_lag_ms.load_relaxed());
  if (!core.store.is_replicated() || tolerated_ms == 0) return std::nullopt;
  auto current_ms = static_cast<int64_t>(lines.current_ms.load_relaxed());
  // A book that was rebuilt without contact is only known to be as recent as its last tick.
  if (current_ms == 0) current_ms = book::Age(core.store, core.tables).ticked_date_ms();
  const int64_t lag_ms = base::wall_clock_ms() - current_ms;
  if (lag_ms <= tolerated_ms) return std::nullopt;
  return std::chrono::milliseconds(lag_ms);
}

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

namespace casbook {

Result<Position> Book::confirm_read(std::chrono::milliseconds timeout) const {
  const auto core = impl_->share();
  if (!impl_->forwards(*core)) return Book(impl_).confirm_leading(timeout);
  const int64_t deadline_ns = api::deadline_after(timeout);
  if (core->attachment && api::check_leading(*core)) {
    auto position = Book(impl_).confirm_leading(timeout);
    if (position || position.error().code != Code::not_leader) return position;
  }
  return api::await_leaders_position(*impl_, deadline_ns);
}

std::optional<std::chrono::milliseconds> Book::staleness() const {
  const auto core = impl_->view();
  return core->is_forked() ? std::nullopt : api::read_staleness(*core);
}

void Book::Impl::note_own_write(Position position) {
  const std::lock_guard lock(mutex_);
  if (position > log::durable_position(current_->store) &&
      position.value > own_write_.load_relaxed())
    own_write_.store_relaxed(position.value);
}

Result<void> Book::Impl::await_own_writes_slow() {
  const Position written{own_write_.load_relaxed()};
  const int64_t deadline_ns = api::deadline_after(api::kForwardTimeout);
  for (auto core = share();; core = share()) {
    // The read itself reports these.
    if (core->is_forked() || core->is_lost() || core->has_diverged()) return {};
    if (log::durable_position(core->store) >= written) break;
    if (base::monotonic_ns() >= deadline_ns)
      return base::error_of(
          Code::wait_timeout,
          "this host is rebuilding its book, which lacks the caller's last change");
    base::sleep_ns(base::kNsPerMs);
  }
  const std::lock_guard lock(mutex_);
  if (own_write_.load_relaxed() == written.value) own_write_.store_relaxed(0);
  return {};
}

std::shared_ptr<api::Caller> Book::Impl::borrow_caller() {
  const std::lock_guard lock(mutex_);
  if (idle_callers_.empty()) return std::make_shared<api::Caller>();
  auto caller = std::move(idle_callers_.back());
  idle_callers_.pop_back();
  return caller;
}

void Book::Impl::return_caller(std::shared_ptr<api::Caller> caller) {
  const std::lock_guard lock(mutex_);
  idle_callers_.push_back(std::move(caller));
}

}  // namespace casbook
