// Several leases, read and changed at one moment: the argument of Session::change_leases().
//
//   session.change_leases([&](casbook::LeaseStep& step) {
//     const auto lock = step.read("lock");
//     if (lock && lock->held && lock->value == mine) step.release("lock");
//   });
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <casbook/lease.h>
#include <casbook/result.h>

namespace casbook {

struct LeaseView {
  bool held = false;     // false also when it has expired or its owner is dead
  bool native = false;   // acquired, and not granted by LeaseStep::grant()
  bool awaited = false;  // callers of wait_acquire() stand in line; grant() would pass them
  uint32_t shares = 0;   // holders, if it is shared. It has no value, time or token of its own then
  std::string value;
  std::chrono::nanoseconds remaining{};  // kNoEndRemaining: it has no end
  Lease lease;                           // {} after a grant in this step: it has no token yet
  // Differs after each commit to this name, and after some to others. An expiry is no commit.
  Position version;
  uint32_t user_tag = 0;  // as AcquireOptions::user_tag
};

// Writes stay in the step, where later reads see them, and time stands still. The first error of
// any call fails the step: change_leases() returns it and changes nothing. Errors of all calls:
// bad_argument (name, value, ttl, more than kLeaseStepNamesMax names).
class LeaseStep {
 public:
  // Also lease_superseded: an earlier read is out of date. Return then; the work is run again.
  virtual Result<LeaseView> read(std::string_view name) = 0;
  // Grants a detached lease that is never re-entered, with a new token: the position of the step.
  // It replaces an exclusive holder, so read first. lease_held: it is shared.
  virtual void grant(std::string_view name, std::string_view value,
                     std::chrono::milliseconds ttl) = 0;
  // Lets it end `ttl` from now, sooner or later than before, but not after the grace time of a
  // revocation. The token stays. lease_missing; lease_held: it is shared.
  virtual void set_deadline(std::string_view name, std::chrono::milliseconds ttl) = 0;
  // Frees it, whatever its count. A free one is no error. lease_held: it is shared.
  virtual void release(std::string_view name) = 0;
  // Sets the AcquireOptions::user_tag of the grants that follow.
  void set_user_tag(uint32_t tag) { user_tag_ = tag; }
  uint32_t user_tag() const { return user_tag_; }

 protected:
  ~LeaseStep() = default;

 private:
  uint32_t user_tag_ = 0;
};

}  // namespace casbook
