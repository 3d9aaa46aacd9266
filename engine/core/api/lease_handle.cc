#include <casbook/lease_handle.h>

#include <condition_variable>
#include <mutex>
#include <system_error>
#include <thread>

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <casbook/book.h>

#include "api/session_impl.h"
#include "base/error.h"
#include "base/random_word.h"
#include "lease/layout.h"

namespace casbook {

// All times are of CLOCK_BOOTTIME, and read before the call whose answer they are added to: the
// handle never takes the lease for longer than the book does.
class LeaseHandle::Impl {
 public:
  Impl(Book book, Session& session, std::string_view name, RenewalOptions renewal)
      : book_(std::move(book)), session_(&session), name_(name), renewal_(std::move(renewal)) {}
  ~Impl() {
    (void)!release();
    if (thread_.joinable()) thread_.join();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> acquire(AcquireOptions options);
  // Looks at the book, renews if it may and that is due, and tells of a change.
  LeaseStatus update(bool may_renew);
  Result<Released> release();

  Lease lease() {
    const std::lock_guard lock(mutex_);
    return lease_;
  }
  std::chrono::nanoseconds pause() const {
    return std::chrono::nanoseconds(std::min(ttl_ns() / 16, kPauseNsMax));
  }
  std::stop_token stop_token() const { return stop_.get_token(); }
  bool is_forked() const { return getpid() != pid_; }

 private:
  static constexpr int64_t kPauseNsMax = 20'000'000;
  static constexpr std::chrono::milliseconds kGrantWait{5000}, kRenewalWait{1};
  struct Renewed {
    Position position;
    int64_t at_ns = 0, until_ns = 0;
  };

  static int64_t after(int64_t now_ns, std::chrono::nanoseconds remaining) {
    return remaining == kNoEndRemaining ? lease::kNever : now_ns + remaining.count();
  }
  int64_t ttl_ns() const { return lease::deadline_after(0, ttl_); }
  int64_t until_ns() const { return std::min(confirmed_.until_ns, seen_until_ns_); }
  Result<void> wait_for_majority(Position position, std::chrono::milliseconds timeout) const;
  Result<void> start_thread();
  void run();
  // Under the mutex.
  void renew(int64_t now_ns);
  LeaseState judge(int64_t now_ns);

  const pid_t pid_ = getpid();
  Book book_;
  std::optional<Session> own_session_;
  Session* session_;
  const std::string name_;
  const RenewalOptions renewal_;
  std::chrono::milliseconds ttl_{};
  std::stop_source stop_;
  std::thread thread_;

  std::mutex mutex_;  // of the session, and of what is below
  std::condition_variable ended_;
  Lease lease_;
  bool must_release_ = false;
  LeaseState state_ = LeaseState::held;
  Renewed confirmed_;
  std::optional<Renewed> pending_;  // committed, and not yet with a majority
  int64_t seen_until_ns_ = lease::kNever;
};

Result<void> LeaseHandle::Impl::wait_for_majority(Position position,
                                                  std::chrono::milliseconds timeout) const {
  auto reached = book_.wait(position, Level::quorum, timeout);
  const bool is_alone = !reached && reached.error().code == Code::level_unavailable;
  return is_alone ? Result<void>() : reached;
}

Result<void> LeaseHandle::Impl::acquire(AcquireOptions options) {
  if (options.owner_id == 0 && !options.detached) options.owner_id = base::random_word() | 1;
  const auto grant = session_->wait_acquire(name_, options);
  if (!grant) return grant.error();
  lease_ = grant->lease, ttl_ = options.ttl, must_release_ = true;
  const int64_t now = base::boot_clock_ns();
  const auto status = book_.lease_status(name_, lease_.token);
  if (!status) return status.error();
  confirmed_ = {grant->position, now, after(now, status->remaining)};
  // A recovery that lacks the grant would make a second holder. One that lacks a renewal gives the
  // lease its whole TTL.
  if (auto kept = book_.wait(grant->position, book_.best_level(), kGrantWait); !kept) return kept;
  if (until_ns() <= base::boot_clock_ns()) return Code::lease_expired;
  return renewal_.thread ? start_thread() : Result<void>();
}

Result<void> LeaseHandle::Impl::start_thread() {
  auto opened = book_.open_session();  // only now: a waiter takes one session, not two
  if (!opened) return opened.error();
  session_ = &own_session_.emplace(std::move(*opened));
  // The signals of the host program are not for this thread.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  Result<void> started;
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error& failure) {
    started = base::error_of(
        Code::no_memory,
        std::string("cannot start the thread that renews the lease: ") + failure.what());
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

void LeaseHandle::Impl::run() {
  while (!has_ended(update(true).state)) {
    std::unique_lock lock(mutex_);
    ended_.wait_for(lock, pause(), [this] { return has_ended(state_); });
  }
}

void LeaseHandle::Impl::renew(int64_t now_ns) {
  const bool is_due =
      until_ns() - now_ns <= ttl_ns() - ttl_ns() / 4 || now_ns - confirmed_.at_ns >= ttl_ns() / 4;
  // Under a revocation the deadline comes near, and renewing at once would not move it.
  const bool is_bounded =
      state_ == LeaseState::revoking && now_ns - confirmed_.at_ns < ttl_ns() / 4;
  // The lease may end during a resize, and the holder has to learn that in time.
  const Session::Impl::ResizeWait no_wait(*session_->impl_, {});
  if (!pending_ && is_due && !is_bounded)
    if (const auto grant = session_->renew(lease_, ttl_))
      pending_ = Renewed{grant->position, now_ns, after(now_ns, grant->remaining)};
  if (!pending_) return;
  const auto reached = wait_for_majority(pending_->position, kRenewalWait);
  if (reached) confirmed_ = *pending_;
  if (reached || reached.error().code != Code::outcome_unknown) pending_.reset();
}

LeaseState LeaseHandle::Impl::judge(int64_t now_ns) {
  bool is_revoking = state_ == LeaseState::revoking;
  if (const auto status = book_.lease_status(name_, lease_.token)) {
    // A free slot does not tell whether another owner had it in between.
    if (status->state == LeaseState::released && until_ns() <= now_ns)
      return is_revoking ? LeaseState::revoked : LeaseState::expired;
    if (has_ended(status->state)) return status->state;
    lease_ = status->lease;
    seen_until_ns_ = after(now_ns, status->remaining);
    is_revoking = status->state == LeaseState::revoking;
  } else if (status.error().code == Code::book_moved) {
    return LeaseState::expired;  // what has the name now may be another book
  }
  if (until_ns() <= now_ns) return is_revoking ? LeaseState::revoked : LeaseState::expired;
  if (is_revoking) return LeaseState::revoking;
  return now_ns - confirmed_.at_ns >= ttl_ns() / 2 ? LeaseState::in_doubt : LeaseState::held;
}

LeaseStatus LeaseHandle::Impl::update(bool may_renew) {
  std::unique_lock lock(mutex_);
  const LeaseState before = state_;
  if (!has_ended(before)) {
    if (const int64_t now = base::boot_clock_ns(); may_renew && now < until_ns()) renew(now);
    state_ = judge(base::boot_clock_ns());
  }
  LeaseStatus status{state_, lease_};
  if (!has_ended(state_))
    status.remaining =
        std::max(lease::time_until(until_ns(), base::boot_clock_ns()), status.remaining);
  lock.unlock();
  if (status.state != LeaseState::held) stop_.request_stop();
  if (status.state != before && renewal_.on_change) renewal_.on_change(status.state);
  return status;
}

Result<Released> LeaseHandle::Impl::release() {
  std::unique_lock lock(mutex_);
  if (!must_release_) return Code::lease_missing;
  if (!has_ended(state_)) state_ = judge(base::boot_clock_ns());
  if (!has_ended(state_)) state_ = LeaseState::released;
  auto released = session_->release(lease_);
  must_release_ = !released;
  ended_.notify_all();
  lock.unlock();
  stop_.request_stop();
  return released;
}

Result<LeaseHandle> LeaseHandle::acquire(Session& session, std::string_view name,
                                         const AcquireOptions& options, RenewalOptions renewal) {
  auto impl = std::make_unique<Impl>(session.share_book(), session, name, std::move(renewal));
  if (auto acquired = impl->acquire(options); !acquired) return acquired.error();
  return LeaseHandle(std::move(impl));
}

LeaseHandle::LeaseHandle(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
LeaseHandle::LeaseHandle(LeaseHandle&&) noexcept = default;

LeaseHandle& LeaseHandle::operator=(LeaseHandle&& other) noexcept {
  LeaseHandle former(std::move(other));
  impl_.swap(former.impl_);
  return *this;
}

LeaseHandle::~LeaseHandle() {
  // A forked child has no thread to join, and the mutex may be locked for good.
  if (impl_ && impl_->is_forked()) (void)impl_.release();  // NOLINT(bugprone-unused-return-value)
}

Lease LeaseHandle::lease() const { return impl_->lease(); }
LeaseState LeaseHandle::state() const { return impl_->update(false).state; }
std::chrono::nanoseconds LeaseHandle::remaining() const { return impl_->update(false).remaining; }
std::stop_token LeaseHandle::stop_token() const { return impl_->stop_token(); }
Result<Released> LeaseHandle::release() { return impl_->release(); }

std::chrono::nanoseconds LeaseHandle::tend() {
  impl_->update(true);
  return impl_->pause();
}

const char* lease_state_name(LeaseState state) {
  constexpr const char* kNames[] = {"held",    "revoking",   "in_doubt", "expired",
                                    "revoked", "superseded", "released"};
  const auto index = static_cast<size_t>(state);
  return index < std::size(kNames) ? kNames[index] : "unknown";
}

}  // namespace casbook
