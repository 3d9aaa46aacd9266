// The open requests of a client: which one is attempted when, and how each ends. It has no threads
// and reads no clock, so a simulation can drive it. Not thread-safe.
//
//   admit() --> running --settle()--> ready or paused --take()--> running
//                  '---------------------'----> ended, by an answer, its deadline or a cancellation
//
//  1. Each request ends exactly once, also while an attempt is running. It is not taken again.
//  2. The Errand of a running request belongs to the thread that has taken it.
//  3. Of the waiters for one lease, only the first makes attempts until its wait is over.
//  4. Every lease that an attempt has returned is released when no handle to it is left.
#pragma once

#include <bitset>
#include <deque>
#include <list>
#include <map>
#include <unordered_map>
#include <unordered_set>

#include "client/calls/backend.h"

namespace casbook::client {

struct OpenRequest;
using RequestPtr = std::shared_ptr<OpenRequest>;
class Doorbell;

// How many ended requests keep their memory for later ones. Allocating it costs more than a commit.
constexpr size_t kSpareRequestsMax = 4096;

struct OpenRequest : Errand {
  OpenRequest(AnyRequest&& asked, std::chrono::milliseconds timeout, int64_t now_ns);

  // Who gets the outcome. The client's own requests have neither.
  std::optional<uint64_t> tag;
  std::shared_ptr<Doorbell> bell;
  std::optional<Resolved<AnyAnswer>> outcome;

 private:
  friend class Agenda;
  template <class Key>
  using PlaceIn = std::optional<typename std::multimap<Key, RequestPtr>::iterator>;

  const int64_t wait_until_ns_;
  const int64_t deadline_ns_;
  int64_t pause_ns_ = 0;
  Stage stage_;
  bool is_running_ = true;
  Doubt settled_doubt_ = Doubt::none;  // as of the last attempt that is over
  std::unique_ptr<Error> obstacle_;    // of that attempt
  PlaceIn<uint64_t> open_;
  PlaceIn<int64_t> paused_;
  std::optional<std::list<RequestPtr>::iterator> in_line_;
};

class Agenda {
 public:
  static constexpr int64_t kNever = INT64_MAX;

  Agenda() { spare_nodes_.reserve(kSpareRequestsMax); }

  // The request is running afterwards, so the caller must settle it.
  void admit(const RequestPtr& request);
  // Acts on the request's last attempt, and returns whether that has ended it.
  bool settle(const RequestPtr& request, int64_t now_ns);
  std::vector<RequestPtr> take(Stage stage, int64_t now_ns);
  // Returns when a paused request of the stage is due.
  int64_t next_due_ns(Stage stage) const;

  void cancel(const RequestPtr& request);
  void cancel(uint64_t tag);
  // Ends the overdue requests, and releases the abandoned leases.
  void sweep(int64_t now_ns);
  int64_t next_sweep_ns() const { return next_sweep_ns_; }
  // Cancels the callers' requests, and releases all leases, also those that running attempts
  // return.
  void close(int64_t now_ns);
  std::vector<HeldLease> list_releasing() const;
  bool is_idle() const { return open_.empty() && running_acquisitions_ == 0; }

  // These two return what has happened since they were last called.
  std::vector<RequestPtr> take_ended() { return std::exchange(ended_, {}); }
  std::bitset<kStageCount> take_stages_with_news() { return std::exchange(news_, {}); }

 private:
  struct StageQueue {
    std::deque<RequestPtr> ready;  // Some may have ended.
    std::multimap<int64_t, RequestPtr> paused;
  };

  void make_ready(const RequestPtr& request, Stage stage);
  void pause_until(const RequestPtr& request, int64_t due_ns);
  void pause(const RequestPtr& request, int64_t pause_ns_max, int64_t now_ns);
  void unpause(OpenRequest& request);
  bool must_wait_in_line(const OpenRequest& request, int64_t now_ns) const;
  void wake_line(const std::string& lease, int64_t due_ns);
  void discard_expired_grant(OpenRequest& request);
  bool try_wait_on(const RequestPtr& request, int64_t now_ns);
  void conclude(const RequestPtr& request, int64_t now_ns);
  void abandon(const RequestPtr& request, Error error);
  void end(const RequestPtr& request, Resolved<AnyAnswer>&& outcome);
  void cancel_callers();
  static Error explain_timeout(const OpenRequest& request);
  void drop_attempt(OpenRequest& request);
  void keep_lease(const Try& attempt);
  void remember_doubt(const AnyRequest& request, Doubt doubt);
  Doubt recall_doubt(const AnyRequest& request) const;

  std::multimap<uint64_t, RequestPtr> open_;  // by tag
  std::vector<decltype(open_)::node_type> spare_nodes_;
  std::array<StageQueue, kStageCount> stages_;
  std::map<std::string, std::list<RequestPtr>> lines_;
  std::unordered_set<std::shared_ptr<Holding>> leases_;
  std::vector<HeldLease> unwanted_;  // The next sweep releases them.
  bool releases_all_ = false;
  size_t running_acquisitions_ = 0;
  // By the hashes of the latest IDs that ended unresolved after an attempt.
  std::unordered_map<size_t, Doubt> doubted_;
  std::deque<size_t> doubted_in_order_;
  // The same IDs, until their running attempt is settled.
  std::unordered_multiset<size_t> still_running_;
  int64_t next_sweep_ns_ = kNever;
  std::vector<RequestPtr> ended_;
  std::bitset<kStageCount> news_;
};

}  // namespace casbook::client
