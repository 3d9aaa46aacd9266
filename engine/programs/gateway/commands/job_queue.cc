#include "gateway/commands/job_queue.h"

#include <algorithm>

namespace casbook::gateway {

void JobQueue::add(const std::shared_ptr<Job>& job) {
  // Dropping abandoned jobs bounds the queue by the number of clients, even behind a slow job.
  std::erase_if(waiting_, [](const std::weak_ptr<Job>& other) { return other.expired(); });
  waiting_.push_back(job);
  if (is_idle()) start_next();
}

void JobQueue::start_next() {
  running_.reset();
  const auto fresh = std::ranges::find_if(waiting_, [this](const std::weak_ptr<Job>& waiting) {
    const auto job = waiting.lock();
    return job && loop_.now_ms() < job->stale_ms;
  });
  if (fresh != waiting_.end()) {
    running_ = fresh->lock();
    waiting_.erase(fresh);
  }
  for (; !running_ && !waiting_.empty(); waiting_.pop_back()) running_ = waiting_.back().lock();
  if (!running_) return;
  request_.data = this;
  const auto in_pool = [](uv_work_t* request) {
    Job& job = *owner_of<JobQueue>(request).running_;
    job.result = job.work();
  };
  const auto in_loop = [](uv_work_t* request, int) {
    JobQueue& queue = owner_of<JobQueue>(request);
    queue.running_->is_done = true;
    queue.start_next();
  };
  uv_queue_work(loop_.get(), &request_, in_pool, in_loop);
}

}  // namespace casbook::gateway
