// The open requests of a client: which one is attempted when, and how each ends. It has no threads
// and reads no clock, so a test can drive it. Not thread-safe.
//
//   admit() --> running --settle()--> paused --advance()--> running
//                  '--------------------'----> ended, by an answer, its deadline or a cancellation
//
//  1. Each request ends exactly once, also while an attempt is running. No attempt follows that.
//  2. Of the waiters for one lease, only the first makes attempts until its wait is over.
#pragma once

#include <unordered_set>

#include "client/calls/backend.h"

namespace casbook::client {

class RequestQueue {
 public:
  void admit(const RequestPtr& request, int64_t now_ns);
  // Acts on the request's last attempt.
  void settle(const RequestPtr& request, int64_t now_ns);
  // Ends the overdue requests, and resumes the paused ones that are due.
  void advance(int64_t now_ns);
  int64_t next_due_ns() const;

  void cancel(const RequestPtr& request, Error error, int64_t now_ns);
  void cancel(uint64_t tag, int64_t now_ns);
  // The queue keeps each granted lease until a request releases it.
  void keep_lease(const std::shared_ptr<Holding>& lease) { leases_.insert(lease); }
  // Starts such a request, unless the lease has had one.
  void release_lease(const std::shared_ptr<Holding>& lease, int64_t now_ns);
  // Cancels the callers' requests, also later ones, and releases all leases.
  void close(int64_t now_ns);
  bool is_idle() const { return open_.empty() && leases_.empty() && running_acquisitions_ == 0; }

  // These two return what has happened since they were last called.
  std::vector<RequestPtr> take_started() { return std::exchange(started_, {}); }
  std::vector<RequestPtr> take_ended() { return std::exchange(ended_, {}); }

 private:
  void start(const RequestPtr& request);
  void pause_until(const RequestPtr& request, int64_t due_ns);
  void pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns);
  void wake_line(const std::string& lease, int64_t due_ns);
  bool try_wait_on(const RequestPtr& request, int64_t now_ns);
  void end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome);
  static Error explain_timeout(const Request& request);

  std::multimap<uint64_t, RequestPtr> open_;  // by tag
  std::multimap<int64_t, RequestPtr> paused_;
  std::map<std::string, std::list<RequestPtr>> lines_;
  std::unordered_set<std::shared_ptr<Holding>> leases_;
  size_t running_acquisitions_ = 0;
  int64_t next_sweep_ns_ = kNever;
  bool is_closed_ = false;
  std::vector<RequestPtr> started_;
  std::vector<RequestPtr> ended_;
};

}  // namespace casbook::client
