#include "gateway/commands/thread_pool.h"

#include "base/assert.h"
#include "base/quiet_thread.h"

namespace casbook::gateway {

ThreadPool::~ThreadPool() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  items_added_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

Result<void> ThreadPool::start(size_t count, const char* name) {
  CASBOOK_ASSERT(count >= 1 && threads_.empty());
  for (size_t number = 1; number < count; ++number) {
    std::thread thread;
    auto started = base::start_quiet_thread(thread, name, [this, number] { serve(number); });
    if (!started) return started;
    threads_.push_back(std::move(thread));
  }
  return {};
}

void ThreadPool::for_each(size_t item_count, const Task& task) {
  if (item_count == 1) task(0, 0);
  if (item_count <= 1) return;
  std::unique_lock lock(mutex_);
  CASBOOK_ASSERT(!task_);
  task_ = &task;
  item_count_ = item_count;
  taken_count_ = 0;
  ended_count_ = 0;
  for (size_t i = std::min(item_count - 1, threads_.size()); i > 0; --i) items_added_.notify_one();
  run_items(lock, 0);
  items_ended_.wait(lock, [this] { return ended_count_ == item_count_; });
  task_ = nullptr;
}

void ThreadPool::serve(size_t thread) {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    run_items(lock, thread);
    items_added_.wait(lock, [this] { return is_stopping_ || taken_count_ < item_count_; });
  }
}

void ThreadPool::run_items(std::unique_lock<std::mutex>& lock, size_t thread) {
  while (taken_count_ < item_count_) {
    const size_t item = taken_count_++;
    const Task& task = *task_;
    lock.unlock();
    task(item, thread);
    lock.lock();
    if (++ended_count_ == item_count_) items_ended_.notify_one();
  }
}

}  // namespace casbook::gateway
