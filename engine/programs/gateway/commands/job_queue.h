// Work that is too slow for the loop, done in libuv's thread pool. A queue runs one job at a time,
// so that a flood of one kind takes one processor and delays no other kind.
#pragma once

#include <any>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "gateway/commands/loop.h"

namespace casbook::gateway {

struct Job {
  std::string key;                 // identifies the inputs of the result
  std::function<std::any()> work;  // must own everything that it uses
  std::any result{};               // only the pool may access it until is_done
  bool is_done = false;
  // After this time, later jobs go first. In strict order, an overload would make every job start
  // just before its request times out.
  uint64_t stale_ms = UINT64_MAX;
};

class JobQueue {
 public:
  explicit JobQueue(Loop& loop) : loop_(loop) {}
  ~JobQueue() { CASBOOK_ASSERT(is_idle()); }

  // A job that its owner drops before its turn is skipped.
  void add(const std::shared_ptr<Job>& job);
  bool is_idle() const { return !running_; }

 private:
  void start_next();

  Loop& loop_;
  uv_work_t request_{};
  std::shared_ptr<Job> running_;
  std::deque<std::weak_ptr<Job>> waiting_;
};

}  // namespace casbook::gateway
