// The thread that sleeps until it is the turn of one of the client's acquisitions, or until its
// wait is over. It then starts the request's next attempt. Thread-safe.
#pragma once

#include <set>

#include "api/lease_turns.h"
#include "client/local/attached_book.h"

namespace casbook::client {

class TurnWatcher {
 public:
  TurnWatcher(AttachedBook& attached, Backend& backend) : attached_(attached), backend_(backend) {}

  // Takes a request that has found its lease held. Returns false if it cannot wait here.
  bool try_add(const RequestPtr& request);
  // Passes a request that has ended back to the backend, if it is waiting here.
  void remove(const RequestPtr& request);
  // Lets the next waiter try, because this one has got the lease or has given up.
  void end_turn(const Request& request);
  void stop();

 private:
  using Lock = std::unique_lock<std::mutex>;

  // The caller of these holds the mutex.
  void make_due(uint64_t id, lease::Arrival arrival);
  void take_turns();
  void wake();

  bool run_turn();
  void sleep(Lock& lock);

  AttachedBook& attached_;
  Backend& backend_;

  std::mutex mutex_;    // of what is below
  std::thread thread_;  // It starts with the first wait.
  arena::OsFile wake_;
  api::Caller caller_;
  api::LeaseTurns turns_{caller_};
  std::unordered_map<uint64_t, RequestPtr> waiting_;  // by the ID of the wait
  std::unordered_map<const Request*, uint64_t> ids_;
  std::set<std::pair<int64_t, uint64_t>> deadlines_;
  std::vector<RequestPtr> due_;
  // How the thread sleeps. Without an event, it polls the descriptors.
  arena::EventLine* event_ = nullptr;
  int64_t sleeps_until_ns_ = 0;  // 0 while it is awake
  bool must_stop_ = false;
};

}  // namespace casbook::client
