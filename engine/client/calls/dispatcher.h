// The threads of a client, which run an Agenda on a Backend and hand the outcomes to the callers.
// Thread-safe. Client documents these functions.
//
// One mutex guards the agenda. No thread holds it during an attempt, and no other process knows it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "arena/os_file.h"
#include "base/atomic.h"
#include "client/calls/agenda.h"

namespace casbook::client {

class Dispatcher {
 public:
  static Result<std::unique_ptr<Dispatcher>> start(std::unique_ptr<Backend> backend,
                                                   const ClientOptions& options);
  ~Dispatcher() { close(); }

  Resolved<AnyAnswer> call(const AnyRequest& request, Timeout timeout, const std::stop_token& stop);
  std::optional<Resolved<AnyAnswer>> submit(const AnyRequest& request, uint64_t tag,
                                            Timeout timeout);
  std::vector<Completed> collect(std::chrono::milliseconds wait, size_t count_max);
  int descriptor() const { return event_.fd(); }
  void cancel(uint64_t tag);
  void close();
  bool is_forked() const { return mark_.is_forked(); }

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Ended = std::optional<Resolved<AnyAnswer>>;
  struct Worker {
    std::thread thread;
    std::condition_variable has_work;
  };

  Dispatcher(std::unique_ptr<Backend> backend, const ClientOptions& options);

  // Relaxed: without the mutex, a stale value only lets a concurrent request through.
  bool is_closed() const { return is_closed_.load_relaxed(); }
  Ended try_end_at_once(const AnyRequest& request, Timeout timeout);
  RequestPtr take_spare();
  RequestPtr make_request(const AnyRequest& request, Timeout timeout);
  Ended begin(const RequestPtr& request);
  void make_first_attempt(OpenRequest& request);
  // Passes on the agenda's news, and unlocks.
  void publish(Lock& lock);
  void run_stage(Stage stage);
  void run_timer();

  const ForkMark mark_;
  const ClientOptions options_;
  const std::unique_ptr<Backend> backend_;
  const arena::OsFile event_;
  std::mutex closing_;

  std::mutex mutex_;  // of what is below
  Agenda agenda_;
  std::array<Worker, kStageCount> workers_;  // Each starts when its stage first has work.
  std::bitset<kStageCount> unstarted_;
  Worker timer_;
  int64_t timer_wake_ns_ = 0;
  std::deque<RequestPtr> completed_;
  std::vector<RequestPtr> spares_;
  std::condition_variable has_ended_;
  size_t uncollected_ = 0;
  base::PrivateAtomic<bool> is_closed_{};
  bool must_stop_ = false;
};

}  // namespace casbook::client
