// A lease that is renewed, tells when it is lost, and is released at the end of its scope.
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
  // Renews in a thread of its own, which takes a session of the book. Else the caller calls tend().
  bool thread = false;
  // Called at each change of state but by release(), in the thread that notices it. It may call
  // the handle, but neither destroy it nor throw, and it delays renewals while it runs.
  std::function<void(LeaseState)> on_change{};
};

// Renews each quarter of the TTL, and retries a failed renewal until the lease has expired. In a
// cluster a renewal counts only once a majority has it.
//
// With a thread all calls are thread-safe. Without one, tend(), release() and the destructor use
// the session given to acquire(), which must stay where it is. In a forked child the handle may
// only be destroyed, which releases nothing.
class CASBOOK_EXPORT LeaseHandle {
 public:
  // As Session::wait_acquire(), then blocks for up to 5 s until the grant has reached the book's
  // best level. Without an owner_id each handle is an owner of its own. Also: sessions_full,
  // no_memory (no thread); outcome_unknown, undone (the grant did not reach that level).
  static Result<LeaseHandle> acquire(Session& session, std::string_view name,
                                     const AcquireOptions& options, RenewalOptions renewal = {});
  LeaseHandle(LeaseHandle&&) noexcept;
  LeaseHandle& operator=(LeaseHandle&&) noexcept;
  ~LeaseHandle();

  // Returns what guards a payment. Ask anew each time: a resize moves the lease.
  Lease lease() const;
  // Reads the book and the clock, never a cached flag. A state that has_ended() is final.
  LeaseState state() const;
  // Returns how long no other owner can get it, unless by revocation; by this host's clock, also
  // when the book does not answer. 0 once it has ended.
  std::chrono::nanoseconds remaining() const;
  // Is stopped at the first state other than `held`, and stays so.
  std::stop_token stop_token() const;
  // Renews if that is due. Returns when to call it again, at most 20 ms; a caller that need not
  // notice a revocation at once may take up to a quarter of the TTL.
  std::chrono::nanoseconds tend();
  // Ends the renewals, whatever it answers. Errors: those of Session::release().
  Result<Released> release();

 private:
  class Impl;
  explicit LeaseHandle(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace casbook
