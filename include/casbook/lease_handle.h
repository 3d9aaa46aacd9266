// A handle that renews a lease, reports its loss, and releases it on destruction.
//
//   auto lease = casbook::LeaseHandle::acquire(session, "payout", {.ttl = 5s}, {.thread = true});
//   while (lease && !lease->stop_token().stop_requested())
//     session.pay(next().guard(lease->lease()));
#pragma once

#include <functional>
#include <memory>
#include <stop_token>

#include <casbook/session.h>

namespace casbook {

struct RenewalOptions {
  // If true, the lease is renewed in the background. All such leases of a process share one thread,
  // and those of a Book share one session. Otherwise the application must call tend().
  bool thread = false;
  // Called for each change of state, except in release(), by the caller that notices it or by a
  // background thread. It may use the handle, but must not destroy it or throw.
  std::function<void(LeaseState)> on_change{};
};

// Renews the lease after each quarter of its TTL, and retries a failed renewal until the lease has
// expired. In a cluster, a renewal counts only once a majority has it.
//
// With a background thread, all calls are thread-safe. Without one, tend(), release() and the
// destructor use the session given to acquire(), which must not be moved or destroyed before the
// handle. A forked child may only destroy the handle, which releases nothing there.
class CASBOOK_EXPORT LeaseHandle {
 public:
  // Acquires the lease like Session::wait_acquire(), and then blocks for up to 5 s until the grant
  // has reached the book's best level. Without an owner_id, each handle is a separate owner.
  // Additional errors: outcome_unknown or undone if the grant did not reach that level,
  // lease_expired if it expired meanwhile, sessions_full or no_memory if the thread cannot start.
  static Result<LeaseHandle> acquire(Session& session, std::string_view name,
                                     const AcquireOptions& options, RenewalOptions renewal = {});
  // A move transfers the lease, and the source may then only be destroyed or assigned to. An
  // assignment releases the target's previous lease.
  LeaseHandle(LeaseHandle&&) noexcept;
  LeaseHandle& operator=(LeaseHandle&&) noexcept;
  // Releases the lease, ignoring errors, and waits for a running callback.
  ~LeaseHandle();

  // Returns the lease to pass to Payment::guard(). Call this for each payment, because a resize
  // invalidates earlier results.
  Lease lease() const;
  // Returns the current state, from the book and the clock. A state that has_ended() is final.
  LeaseState state() const;
  // Returns the time for which only a revocation can take the lease away, or 0 once it has ended.
  // It uses this host's clock, so it also works while the book is unavailable.
  std::chrono::nanoseconds remaining() const;
  // Returns a token that is stopped permanently once the handle sees a state other than `held`.
  std::stop_token stop_token() const;
  // Renews the lease if a renewal is due, and returns the time until the next call, at most 20 ms.
  // A caller that need not notice a revocation promptly may wait for up to a quarter of the TTL.
  std::chrono::nanoseconds tend();
  // Releases the lease like Session::release(). Renewals stop even if that fails. After a
  // successful release, another call fails with lease_missing.
  Result<Released> release();

 private:
  friend struct LeaseHandleAccess;
  class Impl;
  explicit LeaseHandle(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace casbook
