// A process on one simulated host that has the leader carry out its calls, through the real
// api::Caller. It checks what every call promises: the position of its answer is in the history,
// and this host has it as durable.
#pragma once

#include "api/forward/caller.h"
#include "sim/support/sim_node.h"

namespace casbook::test {

// What has passed the lines of callers.
struct SimCallTraffic {
  uint64_t resent = 0;  // because of a fault of the cluster, and not of loses_answers()
  std::vector<Position> answered;
  // If this returns true, the line breaks before the caller has read the answers that have arrived.
  std::function<bool()> loses_answers = [] { return false; };
};

// Returns a line to the host's daemon, which calls `wake_caller` when it has sent something.
std::unique_ptr<api::DaemonConnection> make_sim_line(SimNode& host, SimCallTraffic& traffic,
                                                     std::function<void()> wake_caller);

class SimCaller {
 public:
  using OnDone = std::function<void(const api::ForwardedCall&)>;

  // Events refer to it, so it has to live as long as they run.
  SimCaller(SimEvents& events, SimTruth& truth, SimNode& host, SimCallTraffic& traffic);

  SimNode& host() { return host_; }
  // Returns the host's book, or null if it has none.
  const api::Core* attach();
  // Precondition of both: attach() has returned a book.
  void submit(const api::AnyCall& call, int64_t patience_ns, OnDone on_done);
  // Also checks that the answer covers all that is committed now.
  void read(int64_t patience_ns, OnDone on_done);
  bool is_idle() const { return open_.empty(); }
  // Forgets the open calls and the book, as a new process would after a loss of power.
  void restart();

  // Returns whether the history is known as far as this host has it.
  bool can_check() const { return !host_.is_blind(); }
  void fail(const std::string& what);

 private:
  struct OpenCall {
    api::CallPtr call;
    OnDone on_done;
    bool may_precede_book = false;
  };

  void wake_after(int64_t ns);
  void advance();
  void check_position(Position position, bool may_precede_book);

  SimEvents& events_;
  SimTruth& truth_;
  SimNode& host_;
  SimCallTraffic& traffic_;
  std::shared_ptr<api::Core> core_;
  std::optional<api::Caller> caller_;
  std::deque<OpenCall> open_;
  uint64_t submitted_ = 0;
  int64_t wake_ns_ = INT64_MAX;
};

}  // namespace casbook::test
