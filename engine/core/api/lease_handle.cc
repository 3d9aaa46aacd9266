#include <casbook/lease_handle.h>

#include <mutex>

#include <casbook/book.h>

#include "api/forward/lease_forwarding.h"
#include "api/live_resize.h"
#include "api/renewer.h"
#include "base/error.h"
#include "base/fork_mark.h"
#include "base/random_word.h"
#include "lease/listing.h"
#include "log/log_reader.h"

namespace casbook {

// All times use CLOCK_BOOTTIME. The clock is read before each call to the book, so the handle's
// deadline is never later than the book's.
class LeaseHandle::Impl {
 public:
  Impl(Book book, Session* session, std::string_view name, RenewalOptions options)
      : book_(std::move(book)), session_(session), name_(name), options_(std::move(options)) {}
  ~Impl() {
    (void)!release();
    renewal_.stop();
    callbacks_.drain();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> acquire(const AcquireOptions& options);
  Result<void> adopt(LeaseHandleAccess::Adoption adoption);
  void watch();
  // Reads the lease's status, renews it if that is allowed and due, and reports any change.
  enum class Visit { read, tend, tend_in_background };
  LeaseStatus update(Visit visit);
  Result<Released> release();

  Lease lease() {
    const std::lock_guard lock(mutex_);
    return lease_;
  }
  std::chrono::nanoseconds pause() const {
    return std::chrono::nanoseconds(std::min(ttl_ns() / 16, kPauseNsMax));
  }
  std::stop_token stop_token() {
    const std::lock_guard lock(mutex_);
    is_watched_ = true;
    return stop_.get_token();
  }
  bool is_forked() const { return mark_.is_forked(); }

 private:
  static constexpr int64_t kPauseNsMax = 20'000'000;
  static constexpr int64_t kWatchPauseNs = 80'000'000;
  static constexpr std::chrono::milliseconds kRenewalWait{1};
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
  Result<Grant> acquire_safely(const AcquireOptions& options);
  Result<void> renew_in_background();
  std::chrono::nanoseconds plan_pause();
  Result<Released> release_by_line(api::RenewalContext& line, const Lease& lease);
  void report(LeaseState state, bool is_new);
  // The caller of these holds the mutex.
  void renew(int64_t now_ns);
  bool is_renewal_due(int64_t now_ns) const;
  void advance_forwarded_renewal();
  Result<LeaseStatus> read_status();
  LeaseState judge(int64_t now_ns);

  const base::ForkMark mark_;
  Book book_;
  Session* session_;
  const std::string name_;
  const RenewalOptions options_;
  std::chrono::milliseconds ttl_{};
  std::function<void(LeaseState)> tell_adopter_;
  std::stop_source stop_;
  api::Renewal renewal_;
  api::CallbackQueue callbacks_;
  std::mutex releasing_;  // of must_release_
  bool must_release_ = false;

  std::mutex mutex_;         // of what is below
  bool is_watched_ = false;  // The program may have registered a callback with `stop_`.
  bool is_adopter_watching_ = false;
  Lease lease_;
  LeaseState state_ = LeaseState::held;
  Renewed confirmed_;
  std::optional<Renewed> pending_;  // committed, and not yet with a majority
  api::Caller caller_;
  api::CallPtr forwarded_;  // a renewal on its way to another host
  int64_t forwarded_at_ns_ = 0;
  int64_t seen_until_ns_ = lease::kNever;
  // A follower has shown a revocation. Only a renewal tells exactly when its grace time ends.
  bool is_grace_unknown_ = false;
};

Result<void> LeaseHandle::Impl::wait_for_majority(Position position,
                                                  std::chrono::milliseconds timeout) const {
  const auto core = BookAccess::core_of(book_);
  if (!core->store.is_replicated()) return {};
  auto reached = api::wait_for_majority(*core, position, false, timeout);
  // The book's next file will tell.
  const bool is_moving = !reached && reached.error().code == Code::book_moved && !core->is_lost();
  return is_moving ? Code::outcome_unknown : reached;
}

// Waits for the best level in any session. A renewal does not wait, because recovery gives the
// lease its whole TTL.
Result<Grant> LeaseHandle::Impl::acquire_safely(const AcquireOptions& options) {
  Session::Impl& session = *session_->impl_;
  const api::SessionEntry entry(session.user);
  if (!entry) return Code::session_busy;
  const auto own_level = std::exchange(session.chosen_level, book_.best_level());
  auto grant = session_->wait_acquire(name_, options);
  session.chosen_level = own_level;
  if (grant) lease_ = grant->lease;
  must_release_ = static_cast<bool>(grant);
  return grant;
}

Result<void> LeaseHandle::Impl::acquire(const AcquireOptions& options) {
  ttl_ = options.ttl;
  const auto grant = acquire_safely(options);
  if (!grant) return grant.error();
  const int64_t now = base::boot_clock_ns();
  const auto status = book_.lease_status(name_, lease_.token);
  if (!status) return status.error();
  confirmed_ = {grant->position, now, after(now, status->remaining)};
  if (until_ns() <= base::boot_clock_ns()) return Code::lease_expired;
  return options_.thread ? renew_in_background() : Result<void>();
}

Result<void> LeaseHandle::Impl::adopt(LeaseHandleAccess::Adoption adoption) {
  CASBOOK_ASSERT(adoption.on_change && adoption.ttl <= kLeaseTtlMax);
  const Grant& grant = adoption.grant;
  ttl_ = adoption.ttl;
  lease_ = grant.lease;
  confirmed_ = {grant.position, adoption.asked_ns, after(adoption.asked_ns, grant.remaining)};
  tell_adopter_ = std::move(adoption.on_change);
  return renew_in_background();
}

Result<void> LeaseHandle::Impl::renew_in_background() {
  if (auto opened = renewal_.open(book_); !opened) return opened;
  session_ = &*renewal_.context()->session;
  renewal_.start(plan_pause(), [this] {
    const bool goes_on = !has_ended(update(Visit::tend_in_background).state);
    return goes_on ? std::optional(plan_pause()) : std::nullopt;
  });
  return {};
}

// An adopted lease is left alone until its next renewal, because each reader of its state looks
// into the book itself.
std::chrono::nanoseconds LeaseHandle::Impl::plan_pause() {
  const std::lock_guard lock(mutex_);
  const int64_t now_ns = base::boot_clock_ns();
  if (!tell_adopter_ || state_ != LeaseState::held || pending_ || forwarded_ ||
      is_renewal_due(now_ns))
    return pause();
  const int64_t left_ns =
      std::min(confirmed_.at_ns + ttl_ns() / 4, until_ns() - (ttl_ns() - ttl_ns() / 4)) - now_ns;
  return std::chrono::nanoseconds(is_adopter_watching_ ? std::min(left_ns, kWatchPauseNs)
                                                       : left_ns);
}

void LeaseHandle::Impl::watch() {
  std::unique_lock lock(mutex_);
  if (std::exchange(is_adopter_watching_, true)) return;
  lock.unlock();
  renewal_.hurry();
}

bool LeaseHandle::Impl::is_renewal_due(int64_t now_ns) const {
  if (pending_ || forwarded_) return false;
  if (is_grace_unknown_ || now_ns - confirmed_.at_ns >= ttl_ns() / 4) return true;
  // Under a revocation the deadline comes near, and renewing at once would not move it.
  return state_ != LeaseState::revoking && until_ns() - now_ns <= ttl_ns() - ttl_ns() / 4;
}

void LeaseHandle::Impl::advance_forwarded_renewal() {
  if (!renewal_.context()) caller_.advance(BookAccess::core_of(book_).get());
  if (!forwarded_->is_done()) return;
  if (const auto grant = forwarded_->answer<Grant>()) {
    confirmed_ = {grant->position, forwarded_at_ns_, after(forwarded_at_ns_, grant->remaining)};
    // A book that is being rebuilt does not show the renewal.
    if (state_ != LeaseState::revoking) seen_until_ns_ = confirmed_.until_ns;
  }
  forwarded_.reset();
}

// It waits for no other host, so that the holder learns in time that the lease has ended.
void LeaseHandle::Impl::renew(int64_t now_ns) {
  api::RenewalContext* const line = renewal_.context();
  const auto lock = line ? std::unique_lock(line->mutex) : std::unique_lock<std::mutex>();
  api::Caller& caller = line ? line->caller : caller_;
  Session::Impl& session = *session_->impl_;
  // If another thread is in the session, the renewal stays due.
  if (const api::SessionEntry entry(session.user); entry && is_renewal_due(now_ns)) {
    const Session::Impl::ResizeWait no_wait(session, {});
    is_grace_unknown_ = false;
    if (session.forwards() && !session.leads()) {
      const int64_t deadline_ns = api::deadline_after(std::min(ttl_, api::kForwardTimeout));
      forwarded_ = caller.submit(api::RenewCall{lease_, ttl_}, api::preceding_book({deadline_ns}));
      forwarded_at_ns_ = now_ns;
    } else if (const auto grant = session.renew_here(lease_, ttl_)) {
      pending_ = Renewed{grant->position, now_ns, after(now_ns, grant->remaining)};
    }
  }
  if (forwarded_) advance_forwarded_renewal();
  if (!pending_) return;
  const auto reached =
      wait_for_majority(pending_->position, line ? std::chrono::milliseconds(0) : kRenewalWait);
  if (reached) confirmed_ = *pending_;
  if (reached || reached.error().code != Code::outcome_unknown) pending_.reset();
}

// A follower lacks the leader's clock, and so shows more time than is left. A book that is being
// rebuilt may even lack the grant.
Result<LeaseStatus> LeaseHandle::Impl::read_status() {
  const auto core = BookAccess::core_of(book_);
  if (!BookAccess::impl_of(book_).forwards(*core)) return book_.lease_status(name_, lease_.token);
  const bool leads = static_cast<bool>(api::check_leading(*core));
  if (!leads && (api::role_of(*core) != arena::ReplicaRole::following ||
                 log::last_position(core->store) < confirmed_.position))
    return api::read_in<LeaseStatus>(*core, Code::not_leader);
  LeaseStatus status = lease::Listing(core->store, core->lives).status(name_, lease_.token);
  if (!leads && status.state == LeaseState::revoking) {
    is_grace_unknown_ |= state_ != LeaseState::revoking;
    status.remaining =
        std::min(status.remaining, lease::time_until(seen_until_ns_, base::boot_clock_ns()));
  }
  return api::read_in<LeaseStatus>(*core, status);
}

LeaseState LeaseHandle::Impl::judge(int64_t now_ns) {
  bool is_revoking = state_ == LeaseState::revoking;
  if (const auto status = read_status()) {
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

LeaseStatus LeaseHandle::Impl::update(Visit visit) {
  const bool may_renew = visit != Visit::read;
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
  const bool is_new = state_ != before;
  if (visit != Visit::tend_in_background) {
    lock.unlock();
    report(status.state, is_new);
  } else if (is_new && (is_watched_ || options_.on_change)) {
    lock.unlock();
    callbacks_.post([this, state = status.state] { report(state, true); });
  } else if (is_new) {
    report(status.state, true);  // This runs no code of the program.
  }
  return status;
}

void LeaseHandle::Impl::report(LeaseState state, bool is_new) {
  if (state != LeaseState::held) stop_.request_stop();
  if (is_new && options_.on_change) options_.on_change(state);
  if (is_new && tell_adopter_) tell_adopter_(state);
}

// Works like Session::release(), but does not keep the shared session while it waits.
Result<Released> LeaseHandle::Impl::release_by_line(api::RenewalContext& line, const Lease& lease) {
  BookAccess::Impl& book = BookAccess::impl_of(book_);
  const auto release_here = [&] {
    const std::lock_guard lock(line.mutex);
    return session_->impl_->release_here(lease, 0);
  };
  auto released = release_here();
  const int64_t until_ns = api::deadline_after(api::kResizeWaitMax);
  for (bool is_resizing = true; is_resizing && !released && api::is_shut(released.error());) {
    is_resizing = api::is_being_resized(*book.share()) && base::monotonic_ns() < until_ns;
    if (is_resizing) api::nap_for_resize();
    released = release_here();
  }
  if (released || !api::passes_with_failover(released.error().code) ||
      !book.forwards(*book.share()))
    return released;
  const api::CallPtr call = api::ask_leader(book, [&](api::Caller& caller) {
    return caller.submit(api::ReleaseCall{lease, base::random_word()},
                         api::preceding_book({api::deadline_after(api::kForwardTimeout)}));
  });
  released = call->answer<Released>();
  if (released) released->replayed = false;
  return released;
}

Result<Released> LeaseHandle::Impl::release() {
  std::unique_lock turn(releasing_);
  if (!must_release_) return Code::lease_missing;
  {
    const std::lock_guard lock(mutex_);
    if (!has_ended(state_)) state_ = judge(base::boot_clock_ns());
    if (!has_ended(state_)) state_ = LeaseState::released;
  }
  api::RenewalContext* const line = renewal_.context();
  auto released = line ? release_by_line(*line, lease()) : session_->release(lease());
  must_release_ = !released;
  turn.unlock();
  stop_.request_stop();
  return released;
}

Result<LeaseHandle> LeaseHandleAccess::adopt(const Book& book, Adoption adoption) {
  auto impl = std::make_unique<LeaseHandle::Impl>(BookAccess::share(book), nullptr, adoption.name,
                                                  RenewalOptions{});
  if (auto adopted = impl->adopt(std::move(adoption)); !adopted) return adopted.error();
  return LeaseHandle(std::move(impl));
}

void LeaseHandleAccess::watch(LeaseHandle& handle) { handle.impl_->watch(); }

Result<LeaseHandle> LeaseHandle::acquire(Session& session, std::string_view name,
                                         const AcquireOptions& options, RenewalOptions renewal) {
  auto impl = std::make_unique<Impl>(session.share_book(), &session, name, std::move(renewal));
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
LeaseState LeaseHandle::state() const { return impl_->update(Impl::Visit::read).state; }
std::chrono::nanoseconds LeaseHandle::remaining() const {
  return impl_->update(Impl::Visit::read).remaining;
}
std::stop_token LeaseHandle::stop_token() const { return impl_->stop_token(); }
Result<Released> LeaseHandle::release() { return impl_->release(); }

std::chrono::nanoseconds LeaseHandle::tend() {
  impl_->update(Impl::Visit::tend);
  return impl_->pause();
}

const char* lease_state_name(LeaseState state) {
  constexpr const char* kNames[] = {"held",    "revoking",   "in_doubt", "expired",
                                    "revoked", "superseded", "released"};
  const auto index = static_cast<size_t>(state);
  return index < std::size(kNames) ? kNames[index] : "unknown";
}

}  // namespace casbook
