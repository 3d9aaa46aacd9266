#include "speed/load/caller.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <thread>

#include "base/assert.h"
#include "base/clock.h"
#include "speed/load/window.h"

namespace casbook::load {
namespace {

constexpr int kPauseMsMax = 16;

}  // namespace

Caller::Caller(const WorkloadOptions& options, uint32_t number, std::unique_ptr<Target> target)
    : number_(number), workload_(options, number), target_(std::move(target)) {
  CASBOOK_ASSERT(target_ != nullptr);
}

Tally Caller::run(const Pace& pace) {
  CASBOOK_ASSERT(pace.seconds > 0 && pace.batch_max > 0 && pace.rate >= 0);
  if (pace.patience_ms != 0) return run_impatiently(pace);
  if (pace.window != 0) return Window(workload_, *target_, pace).run();
  const bool is_paced = pace.rate > 0;
  const double interval_ns = is_paced ? 1e9 / pace.rate : 0;
  const uint64_t count = pace.count_requests();
  const int64_t start_ns = base::monotonic_ns();
  Tally tally;
  for (uint64_t sent = 0; sent < count;) {
    int64_t due_ns = base::monotonic_ns();
    uint64_t size = std::min(pace.batch_max, count - sent);
    if (is_paced) {
      due_ns = start_ns + static_cast<int64_t>(sent * interval_ns);
      std::this_thread::sleep_for(std::chrono::nanoseconds(due_ns - base::monotonic_ns()));
      size = std::min<uint64_t>(size, 1 + (base::monotonic_ns() - due_ns) / interval_ns);
    }
    if (pace.end_ns && due_ns > *pace.end_ns) break;
    workload_.fill(batch_, size);
    for (uint32_t i = 0; i < size; ++i) {
      batch_[i].due_ns = due_ns + static_cast<int64_t>(i * interval_ns);
      batch_[i].has_failed = pace.expects_failovers;
    }
    complete_batch(tally);
    sent += size;
    if (!is_paced && base::monotonic_ns() - start_ns >= pace.seconds * 1e9) break;
  }
  tally.add(target_->take_errors());
  return tally;
}

Tally Caller::run_impatiently(const Pace& pace) {
  const int64_t period_ns = pace.patience_ms * base::kNsPerMs;
  // Multiples of the golden ratio spread any number of callers evenly over the period.
  const double phase = std::fmod(number_ * std::numbers::phi, 1);
  int64_t due_ns = base::monotonic_ns() + static_cast<int64_t>(phase * period_ns);
  const int64_t end_ns = due_ns + static_cast<int64_t>(pace.seconds * 1e9);
  Tally tally;
  std::vector<Request> fresh;
  for (; std::max(due_ns, base::monotonic_ns()) < end_ns; due_ns += period_ns) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(due_ns - base::monotonic_ns()));
    if (batch_.size() < pace.batch_max) {
      workload_.fill(fresh, pace.batch_max - batch_.size());
      for (const Request& request : fresh) batch_.emplace_back(request).due_ns = due_ns;
    }
    try_batch(tally);
  }
  tally.add(target_->take_errors());
  return tally;
}

int64_t Caller::read_merchant_cents() {
  Tally ignored;
  batch_.assign(1, {.kind = Kind::balance, .from = kFirstMerchant});
  complete_batch(ignored);
  return answers_.front().value;
}

void Caller::complete_batch(Tally& tally) {
  const int64_t deadline_ns = base::monotonic_ns() + kRetryNsMax;
  for (int pause_ms = 1; !try_batch(tally); pause_ms = std::min(2 * pause_ms, kPauseMsMax)) {
    if (base::monotonic_ns() > deadline_ns) give_up(target_->take_errors());
    std::this_thread::sleep_for(std::chrono::milliseconds(pause_ms));
  }
}

// Leaves the failed requests in the batch, and returns whether there were none.
bool Caller::try_batch(Tally& tally) {
  answers_.assign(batch_.size(), {});
  target_->execute(batch_, answers_);
  const int64_t answered_ns = base::monotonic_ns();
  size_t failed_count = 0;
  for (size_t i = 0; i < batch_.size(); ++i) {
    Request& request = batch_[i];
    if (answers_[i].status == Status::failed) {
      request.has_failed = true;
      batch_[failed_count++] = request;
      continue;
    }
    tally.count(request, answers_[i], answered_ns, target_->retries_itself());
    workload_.note_answered(request);
  }
  batch_.resize(failed_count);
  return failed_count == 0;
}

}  // namespace casbook::load
