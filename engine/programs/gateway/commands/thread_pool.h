// Threads that share the items of a list with their caller.
//
// oneTBB does not fit here. Its idle threads spin, which would take processors from the daemon
// after each turn of the gateway's loop.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include <casbook/result.h>

namespace casbook::gateway {

// Only one thread may call its functions.
class ThreadPool {
 public:
  // `thread` is 0 in the caller, and counts from 1 in the pool's threads.
  using Task = std::function<void(size_t item, size_t thread)>;

  ThreadPool() = default;
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;
  ~ThreadPool();

  // `count` includes the caller. Errors: no_memory. Precondition: it has not been started.
  Result<void> start(size_t count, const char* name);
  // Runs the task once for each item below `item_count`, and returns when all have ended. It does
  // not wait for a thread to wake up, because the caller takes the items that nobody has taken.
  void for_each(size_t item_count, const Task& task);

 private:
  void serve(size_t thread);
  void run_items(std::unique_lock<std::mutex>& lock, size_t thread);

  std::mutex mutex_;
  std::condition_variable items_added_;
  std::condition_variable items_ended_;
  const Task* task_ = nullptr;
  size_t item_count_ = 0;
  size_t taken_count_ = 0;
  size_t ended_count_ = 0;
  bool is_stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace casbook::gateway
