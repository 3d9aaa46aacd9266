// The open requests of a client: which one is attempted when, and how each ends. It has no threads
// and reads no clock, so a test can drive it. Not thread-safe.
//
//   admit() --> running --settle()--> paused --advance()--> running
//                  '--------------------'----> ended, by an answer, its deadline or a cancellation
//
//  1. Each request ends exactly once, also while an attempt is running. No attempt follows that.
//  2. An acquisition that may have been granted is released, and its attempts are ended, before it
//     is tried again, and also if it has ended. Each release is retried until it succeeds.
//  3. The waiters for a lease do not line up here. A backend keeps them in the book's line.
//  4. No backend gets a capture without its debit, except to end its attempts.
//  5. No backend gets a lock, but only the acquisition or release of each of its leases.
//  6. Transfers that have met backpressure take turns to probe for each other, one at a time. Any
//     other result of a probe resumes them all. Each is also tried once a second, because it may
//     have another cause than the others. A first attempt is never held back.
#pragma once

#include "client/calls/backend.h"
#include "client/calls/held_leases.h"

namespace casbook::client {

class RequestQueue {
 public:
  // `orphan` should have release_lease() called soon.
  explicit RequestQueue(HeldLeases::Orphan orphan = [](const HoldingPtr&) {})
      : leases_(std::move(orphan)) {}

  void admit(const RequestPtr& request, int64_t now_ns);
  // Acts on the request's last attempt.
  void settle(const RequestPtr& request, int64_t now_ns);
  // Ends the overdue requests, and resumes the paused ones that are due.
  void advance(int64_t now_ns);
  int64_t next_due_ns() const;

  void cancel(const RequestPtr& request, Error error, int64_t now_ns);
  void cancel(uint64_t tag, int64_t now_ns);
  // The queue keeps each granted lease until a request releases it. This starts such a request,
  // unless the lease has had one.
  void release_lease(const HoldingPtr& lease, int64_t now_ns);
  // Cancels the callers' requests, also later ones, and releases all leases.
  void close(int64_t now_ns);
  bool is_idle() const {
    return open_.empty() && !leases_.find_any() && running_acquisitions_ == 0;
  }

  // These two return what has happened since they were last called.
  std::vector<RequestPtr> take_started() { return std::exchange(started_, {}); }
  std::vector<RequestPtr> take_ended() { return std::exchange(ended_, {}); }

 private:
  void start(const RequestPtr& request);
  void pause_until(const RequestPtr& request, int64_t due_ns);
  void pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns);
  void end_pause(Request& request);
  void hold_back(const RequestPtr& transfer, int64_t now_ns);
  void start_probe();
  void resume_held_back();
  void admit_acquisition(const RequestPtr& request, const AcquireLease& claim);
  RequestPtr start_release(const HoldingPtr& lease, int64_t now_ns);
  void start_hold_lookup(const RequestPtr& capture, AnyRequest read);
  void finish_hold_lookup(const RequestPtr& lookup);
  bool try_settle_acquisition(const RequestPtr& request, int64_t now_ns);
  bool try_reenter(const RequestPtr& request);
  void act_on_outcome(const RequestPtr& request, int64_t now_ns);
  bool try_wait_on(const RequestPtr& request, int64_t now_ns);
  void end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome);
  static Error explain_timeout(const Request& request);
  // lock_requests.cc
  void continue_lock(const RequestPtr& lock, int64_t now_ns);
  void start_lock_release(const RequestPtr& release, std::span<const HeldLease> members,
                          int64_t now_ns);
  void finish_lock_step(const RequestPtr& step, int64_t now_ns);
  void release_members(Request& lock, int64_t now_ns);

  std::multimap<uint64_t, RequestPtr> open_;  // by tag
  std::multimap<int64_t, RequestPtr> paused_;
  std::list<RequestPtr> held_back_;  // They are also paused. The next probe is the first.
  RequestPtr probe_;                 // while it is running
  int64_t probe_due_ns_ = kNever;
  int64_t probe_pause_ns_ = 0;
  std::multimap<std::pair<std::string, std::string>, RequestPtr> of_owners_;  // by name and owner
  HeldLeases leases_;
  size_t running_acquisitions_ = 0;
  int64_t next_sweep_ns_ = kNever;
  bool is_closed_ = false;
  std::vector<RequestPtr> started_;
  std::vector<RequestPtr> ended_;
};

}  // namespace casbook::client
