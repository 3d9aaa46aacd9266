// A fair, re-entrant lock on a lease, for std::unique_lock.
//
//   casbook::client::LeaseLock payouts(shop, "payouts");
//   const std::unique_lock held(payouts);
//   auto paid = shop.call(payout.guard(payouts.fence()));
#pragma once

#include <algorithm>
#include <map>
#include <mutex>
#include <sstream>
#include <thread>
#include <tuple>

#include <casbook/client.h>

namespace casbook::client {

// These mean the same as in AcquireLease.
struct LockOptions {
  std::chrono::milliseconds ttl{5000};
  std::string value{};
};

// Meets the requirements TimedLockable, and is thread-safe. Each waiting thread has its own place
// in the book's line. A thread re-enters without a commit, also through another LeaseLock that has
// the same client and name. It must unlock before it ends.
//
// A wait continues through outages. The functions that lock throw BadResultAccess if a retry cannot
// help, as after Client::close(). Its code is lease_expired if the thread has locked this object
// and the lease has ended since.
class LeaseLock {
 public:
  // The client must stay in its place while this object is used. Destroying a locked object
  // releases the lease in the background.
  LeaseLock(Client& client, std::string name, LockOptions options = {})
      : client_(client), name_(std::move(name)), options_(std::move(options)) {}

  void lock() { std::ignore = try_lock_for(kNoEnd); }
  [[nodiscard]] bool try_lock() { return try_lock_for(Milliseconds(0)); }

  // Returns false once the wait is over or a stop is requested. If the book does not respond, a
  // wait takes 100 ms longer, and at least a second.
  [[nodiscard]] bool try_lock_for(std::chrono::duration<double> wait,
                                  const std::stop_token& stop = {}) {
    if (try_reenter()) return true;
    const auto bounded = std::clamp<std::chrono::duration<double>>(wait, {}, kLeaseTtlMax);
    const Resolved<HeldLease> granted = acquire(std::chrono::ceil<Milliseconds>(bounded), stop);
    if (!granted && (granted.must_retry() || granted.error().code == Code::lease_held))
      return false;
    const std::lock_guard guard(mutex_);
    holders_.emplace(std::this_thread::get_id(), Entries{*granted});
    return true;
  }

  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> end) {
    using Time = std::chrono::time_point<Clock, std::chrono::duration<double>>;
    return try_lock_for(Time(end) - Time(Clock::now()));
  }

  // Undoes one call that has locked. The last one waits up to a second for the release, and the
  // client then keeps trying. It runs in destructors, and so does not report a lost lease.
  // Precondition: this thread has locked this object.
  void unlock() noexcept { std::ignore = unlock_and_check(); }

  // Works like unlock(), and then reports whether other work may have overlapped with this
  // thread's. With a std::unique_lock, call `held.release()->unlock_and_check()`.
  // Errors: lease_expired if the lease has ended in any way while the thread held the lock.
  Result<void> unlock_and_check() {
    const HeldLease held = lease();
    const bool had_ended = has_ended(held.state());
    if (leave() == 0) std::ignore = client_.call(ReleaseLease{held}, kReleaseTime);
    const LeaseState state = held.state();  // By URL, only the release may show a revocation.
    if (had_ended || (has_ended(state) && state != LeaseState::released))
      return describe_loss(held);
    return {};
  }

  // Returns this thread's lease, for its state and for wait_for_loss() in any thread. It throws
  // BadResultAccess with lease_missing if the thread has not locked this object.
  HeldLease lease() const {
    const std::lock_guard guard(mutex_);
    const auto own = holders_.find(std::this_thread::get_id());
    if (own == holders_.end()) throw_bad_access({Code::lease_missing});
    return own->second.lease;
  }
  // Returns the fence of lease(), for Transfer::guard().
  Fence fence() const { return lease().fence(); }

 private:
  using Milliseconds = std::chrono::milliseconds;
  // A grant must become durable, so even an attempt without a wait gets this long.
  static constexpr Milliseconds kAttemptTimeMin{1000};
  // The answer to a wait that has run out may take this long.
  static constexpr Milliseconds kAnswerTime{100};
  static constexpr Milliseconds kRetryPause{50};
  static constexpr Milliseconds kReleaseTime{1000};

  struct Entries {
    HeldLease lease;
    uint64_t count = 1;
  };

  static Error describe_loss(const HeldLease& lost) {
    Error error{Code::lease_expired};
    error.detail = lost.fence().lease + " is " + lease_state_name(lost.state());
    return error;
  }

  bool try_reenter() {
    const std::lock_guard guard(mutex_);
    const auto own = holders_.find(std::this_thread::get_id());
    if (own == holders_.end()) return false;
    if (has_ended(own->second.lease.state())) throw_bad_access(describe_loss(own->second.lease));
    ++own->second.count;
    return true;
  }

  // Returns how many entries the thread has left.
  uint64_t leave() {
    const std::lock_guard guard(mutex_);
    const uint64_t left = --holders_.at(std::this_thread::get_id()).count;
    if (left == 0) holders_.erase(std::this_thread::get_id());
    return left;
  }

  // The client retries through outages by itself, but not if the book is full.
  Resolved<HeldLease> acquire(Milliseconds wait, const std::stop_token& stop) {
    std::ostringstream owner;
    owner << "thread " << std::this_thread::get_id();
    AcquireLease claim{name_, options_.ttl, wait, 1, owner.str(), options_.value};
    const Milliseconds timeout = std::max(kAnswerTime, kAttemptTimeMin - wait);
    const auto end = std::chrono::steady_clock::now() + wait;
    while (true) {
      Resolved<HeldLease> outcome = client_.call(claim, timeout, stop);
      const auto left = end - std::chrono::steady_clock::now();
      if (!outcome.must_retry() || left.count() <= 0 || stop.stop_requested()) return outcome;
      std::this_thread::sleep_for(kRetryPause);
      claim.wait = std::max(std::chrono::ceil<Milliseconds>(left - kRetryPause), Milliseconds(0));
    }
  }

  Client& client_;
  const std::string name_;
  const LockOptions options_;
  mutable std::mutex mutex_;  // protects holders_, and is never held during a wait
  // It has several threads if the lease of one was lost.
  std::map<std::thread::id, Entries> holders_;
};

}  // namespace casbook::client
