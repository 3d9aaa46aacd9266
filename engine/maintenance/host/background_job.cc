#include "maintenance/host/background_job.h"

#include <algorithm>

#include "base/assert.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

bool BackgroundJob::begin(std::function<void()> work) {
  CASBOOK_ASSERT(work != nullptr);
  join();
  const std::lock_guard lock(mutex_);
  if (!is_serving_) {
    if (thread_.joinable()) thread_.join();
    auto thread = try_start_thread({thread_name_, haste_, [this] { serve(); }});
    if (!thread) return false;
    thread_ = std::move(*thread);
    is_serving_ = true;
  }
  work_ = std::move(work);
  changed_.notify_all();
  return true;
}

void BackgroundJob::serve() {
  constexpr std::chrono::seconds kIdleTimeMax{10};
  const std::string idle_name = std::string(thread_name_) + '~';
  std::unique_lock lock(mutex_);
  while (work_) {
    lock.unlock();
    (void)pthread_setname_np(pthread_self(), thread_name_);
    work_();
    (void)pthread_setname_np(pthread_self(), idle_name.c_str());
    const bool are_threads_scarce =
        std::ranges::contains(standing_troubles(), "thread_refused", &Trouble::name);
    lock.lock();
    work_ = nullptr;
    changed_.notify_all();
    if (are_threads_scarce) break;  // Other work may be waiting for this task.
    changed_.wait_for(lock, kIdleTimeMax, [this] { return work_ || must_stop_; });
  }
  is_serving_ = false;
}

void BackgroundJob::join() {
  CASBOOK_ASSERT(thread_.get_id() != std::this_thread::get_id());
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !work_; });
}

void BackgroundJob::stop() {
  {
    const std::lock_guard lock(mutex_);
    must_stop_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
  clear_trouble("thread_refused", thread_name_);
}

bool BackgroundJob::is_running() const {
  const std::lock_guard lock(mutex_);
  return work_ != nullptr;
}

bool BackgroundJob::must_stop() const {
  const std::lock_guard lock(mutex_);
  return must_stop_;
}

}  // namespace casbook::daemon
