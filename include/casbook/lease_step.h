// A transaction over several leases, which Session::change_leases() passes to its callback.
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
  bool native = false;   // it was acquired by a session, not by LeaseStep::grant()
  bool awaited = false;  // callers of wait_acquire() are queued; grant() would overtake them
  uint32_t shares = 0;   // the holders of a shared lease, which has no value, time or token here
  std::string value;
  std::chrono::nanoseconds remaining{};  // kNoEndRemaining if it never expires
  Lease lease;                           // {} after a grant in this step: it has no token yet
  // Changes with each commit to this lease, and with some to others. An expiry does not change it.
  Position version;
  uint32_t user_tag = 0;  // as AcquireOptions::user_tag
};

// A step buffers its writes until it commits. Its reads see those writes, and all its calls use the
// same clock reading. Use it only inside the callback, and only in that thread.
//
// The first error fails the whole step: change_leases() returns it and changes nothing. An invalid
// name, value or TTL, or more than kLeaseStepNamesMax names, causes bad_argument. A write to a
// shared lease causes lease_held.
class LeaseStep {
 public:
  // Returns the state of a lease, which may be free. Fails with lease_superseded if an earlier read
  // is out of date. The callback should then return, and change_leases() runs it again.
  virtual Result<LeaseView> read(std::string_view name) = 0;
  // Grants a detached lease that cannot be re-entered. Its token is the position of the step's
  // commit. The grant replaces any exclusive holder, so read the lease first.
  virtual void grant(std::string_view name, std::string_view value,
                     std::chrono::milliseconds ttl) = 0;
  // Makes the lease expire `ttl` from now, which may shorten it, but no later than the end of a
  // revocation's grace period. The token does not change. Errors: lease_missing.
  virtual void set_deadline(std::string_view name, std::chrono::milliseconds ttl) = 0;
  // Releases the lease, however often it was re-entered. Releasing a free lease is not an error.
  virtual void release(std::string_view name) = 0;
  // Sets the AcquireOptions::user_tag of the grants that follow.
  void set_user_tag(uint32_t tag) { user_tag_ = tag; }
  // Returns the tag that was last set, or 0.
  uint32_t user_tag() const { return user_tag_; }

 protected:
  ~LeaseStep() = default;

 private:
  uint32_t user_tag_ = 0;
};

}  // namespace casbook
