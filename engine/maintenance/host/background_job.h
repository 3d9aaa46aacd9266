// A thread for one piece of background work at a time. It lasts while work keeps coming, because
// the allocator gives the memory of an ending thread back, and the next one would fault it in
// again. Between two pieces, its name ends with a tilde.
#pragma once

#include <functional>
#include <mutex>
#include <thread>

#include "base/condition.h"
#include "maintenance/host/threads.h"

namespace casbook::daemon {

// begin(), join() and stop() are called by one thread at a time, and never by the work itself.
class BackgroundJob {
 public:
  explicit BackgroundJob(const char* thread_name, Haste haste = Haste::background)
      : thread_name_(thread_name), haste_(haste) {}
  ~BackgroundJob() { stop(); }
  BackgroundJob(const BackgroundJob&) = delete;
  BackgroundJob& operator=(const BackgroundJob&) = delete;

  // Waits for earlier work, and begins this. Returns false if the system refused the thread.
  bool begin(std::function<void()> work);
  void join();
  // Makes must_stop() true for good, and waits for the work.
  void stop();

  bool is_running() const;
  bool must_stop() const;

 private:
  void serve();

  const char* const thread_name_;
  const Haste haste_;
  std::thread thread_;
  mutable std::mutex mutex_;  // of what follows
  base::Condition changed_;
  std::function<void()> work_;  // until it has ended
  bool is_serving_ = false;
  bool must_stop_ = false;
};

}  // namespace casbook::daemon
