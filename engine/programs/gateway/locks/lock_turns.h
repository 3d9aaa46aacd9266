// Keeps this gateway's requests for locks in the book's lines, and wakes each at its turn.
#pragma once

#include <condition_variable>
#include <thread>

#include "api/lease_turns.h"
#include "gateway/cluster/forwarder.h"

namespace casbook::gateway {

struct Client;

struct LockTurn {
  Client& client;
  std::string lease;
  uint64_t id = 0;
  lease::Arrival arrival = 0;  // It is known once the wait has ended.
  bool is_due = false;
  bool is_passed_on = false;  // Its client, or its next wait, has taken the turn over.
};

class LockTurns {
 public:
  explicit LockTurns(Loop& loop);
  ~LockTurns();
  LockTurns(const LockTurns&) = delete;
  LockTurns& operator=(const LockTurns&) = delete;

  // The wait, or its turn, ends when the result is destroyed, which must be before this object is.
  std::shared_ptr<LockTurn> join(const BookFile& file, Client& client,
                                 const lease::WaitOptions& terms);
  // Stands for a turn that the client has been told of, and ends it in the same way.
  std::shared_ptr<LockTurn> resume(Client& client, const std::string& lease,
                                   lease::Arrival arrival);
  void end_turn(const std::string& lease, lease::Arrival arrival) {
    turns_.end_turn(lease, arrival);
  }
  bool has_earlier(const std::string& lease, lease::Arrival arrival) const {
    return turns_.has_earlier(lease, arrival);
  }

  // Sends, receives, and wakes the requests. `file` is null while the book is between two files.
  void advance(const BookFile* file);
  // Has the loop woken at the next turn. Returns the longest time for which it may sleep.
  std::optional<uint64_t> arrange_wake(BookFile* file);

 private:
  std::shared_ptr<LockTurn> share(LockTurn turn);
  void relay_event();

  Forwarder forwarder_;  // A line of its own keeps thousands of waits from holding up payments.
  api::LeaseTurns turns_{forwarder_.caller()};
  std::unordered_map<uint64_t, LockTurn*> waiting_;

  // A thread turns the futex of the turns into a wake-up of the loop.
  Handle<uv_async_t> wake_;
  std::thread relay_;
  std::mutex mutex_;  // of what is below, which only the loop writes
  std::condition_variable changed_;
  std::shared_ptr<arena::EventLine> event_;
  bool must_stop_ = false;
};

}  // namespace casbook::gateway
