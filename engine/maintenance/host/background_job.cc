#include "maintenance/host/background_job.h"

#include "base/assert.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

bool BackgroundJob::begin(std::function<void()> work) {
  join();
  const auto body = [this, work = std::move(work)] {
    work();
    const std::lock_guard over(mutex_);
    is_running_ = false;
  };
  const std::lock_guard lock(mutex_);
  auto thread = try_start_thread({thread_name_, haste_, body});
  if (thread) thread_ = std::move(*thread);
  is_running_ = thread_.joinable();
  return is_running_;
}

void BackgroundJob::join() {
  CASBOOK_ASSERT(thread_.get_id() != std::this_thread::get_id());
  if (thread_.joinable()) thread_.join();
}

void BackgroundJob::stop() {
  {
    const std::lock_guard lock(mutex_);
    must_stop_ = true;
  }
  join();
  clear_trouble("thread_refused", thread_name_);
}

bool BackgroundJob::is_running() const {
  const std::lock_guard lock(mutex_);
  return is_running_;
}

bool BackgroundJob::must_stop() const {
  const std::lock_guard lock(mutex_);
  return must_stop_;
}

}  // namespace casbook::daemon
