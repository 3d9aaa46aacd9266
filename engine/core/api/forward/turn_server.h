// Keeps the waiters of other hosts in the leader's lines, with one thread for all. Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "api/core.h"
#include "base/call_frame.h"
#include "lease/wait_queues.h"

namespace casbook::api {

class TurnServer {
 public:
  // Takes the answer to an AwaitTurnCall, on any thread. No mutex is held meanwhile.
  using Answer =
      std::function<void(uint64_t link, const base::CallHead&, const Result<lease::Arrival>&)>;

  // The core and the session must outlive the object.
  TurnServer(const Core& core, uint32_t session, Answer answer);
  // Leaves the open calls unanswered, because their links end with the term.
  ~TurnServer();
  TurnServer(const TurnServer&) = delete;
  TurnServer& operator=(const TurnServer&) = delete;

  Result<void> start(const std::function<Result<std::thread>(std::function<void()>)>& start_thread);
  void join(uint64_t link, const base::CallHead& head, lease::WaitOptions terms);
  // Answers the calls that the cancellation names with wait_cancelled. If the answer has crossed
  // the cancellation, it ends the turn.
  void cancel(uint64_t link, const base::CallHead& cancellation);
  // Ends the turn if it is over, and otherwise gives it its whole time again.
  void note_attempt(std::string_view name, lease::Arrival arrival, bool is_over);

 private:
  using CallKey = std::tuple<uint64_t, uint32_t, uint64_t>;  // link, caller, number
  struct OpenCall {
    uint64_t link;
    base::CallHead head;
  };
  using Lock = std::unique_lock<std::mutex>;

  void run();
  // Answers the waits that have ended, and unlocks.
  void answer_turns(Lock& lock);

  const Answer answer_;
  std::thread thread_;
  std::mutex mutex_;  // of what is below
  lease::WaitQueues queues_;
  std::map<CallKey, uint64_t> ids_;
  std::unordered_map<uint64_t, OpenCall> calls_;
  std::deque<CallKey> answered_;  // They stay in ids_ for as long as their turns may last.
  uint64_t last_id_ = 0;
  bool is_idle_ = false;  // The thread sleeps without a deadline.
  bool must_stop_ = false;
};

}  // namespace casbook::api
