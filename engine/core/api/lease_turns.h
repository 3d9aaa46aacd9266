// The waits of an event loop or a client for their turns at leases, wherever the leader is. On the
// leader they stand in its lines (lease/wait_queues.h), and a follower forwards them.
//
// A turn is only advice to try now. Every wait therefore simply ends when the book's file or this
// host's role changes, and its caller's next attempt finds out what that means. One thread at a
// time, and no call blocks.
//
// A caller's line to its daemon has room for a limited number of calls. Further waits are deferred:
// they are forwarded in order as room becomes free, and the first for each lease polls meanwhile.
#pragma once

#include "api/forward/caller.h"
#include "lease/wait_queues.h"

namespace casbook::api {

class LeaseTurns {
 public:
  // The caller must outlive the object, and carry no other calls. Its owner advances it.
  explicit LeaseTurns(Caller& caller) : caller_(caller) {}

  // Returns the ID of the wait. `session` is one in `core` that never blocks for a lease, and that
  // stays open for as long as the file has the book's name.
  uint64_t join(const std::shared_ptr<Core>& core, uint32_t session,
                const lease::WaitOptions& terms);
  // Ends a wait without a turn, and returns its arrival if that is known.
  lease::Arrival leave(uint64_t id);
  // Lets the next waiter try, after the caller has got the lease or has given up.
  void end_turn(std::string_view name, lease::Arrival arrival);
  // Returns whether this object keeps a waiter that has arrived earlier.
  bool has_earlier(std::string_view name, lease::Arrival arrival) const;

  // Returns the waits that have ended, in the order of their arrival.
  std::vector<lease::EndedWait> advance();
  // Ends all waits, and lets go of the file. The next advance() returns them.
  void reset();
  // Returns the file of the waits, or null once there have been none for a while.
  const std::shared_ptr<Core>& core() const { return core_; }
  // Returns null if the waits are forwarded.
  const lease::WaitQueues* queues() const {
    return route_ == Route::forwarded ? nullptr : queues_.get();
  }
  // Returns the event of queues() for another thread, which may outlive them, or null.
  std::shared_ptr<arena::EventLine> share_event() const;
  // Returns when advance() has to be called at the latest.
  int64_t due_ns() const;

 private:
  enum class Route { here, forwarded, polled };
  struct OpenWait {
    std::string name;
    lease::Arrival arrival;
    CallPtr call;
  };

  Route find_route(const Core& core) const;
  void take_answers();
  void forward_deferred();
  size_t count_forwarded() const { return waits_.size() - deferred_.size(); }

  Caller& caller_;
  std::shared_ptr<Core> core_;
  Route route_ = Route::here;
  std::unique_ptr<lease::WaitQueues> queues_;
  std::map<uint64_t, OpenWait> waits_;
  std::map<std::pair<lease::Arrival, uint64_t>, lease::WaitOptions> deferred_;  // by arrival and ID
  std::vector<lease::EndedWait> ended_;
  uint64_t last_id_ = 0;
  int64_t check_ns_ = 0;
  int64_t turns_end_ns_ = 0;    // of those that the leader has given
  int64_t polls_until_ns_ = 0;  // The leader has refused a forwarded wait.
};

}  // namespace casbook::api
