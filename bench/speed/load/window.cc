#include "speed/load/window.h"

#include <algorithm>
#include <numeric>

#include "base/assert.h"
#include "base/clock.h"

namespace casbook::load {
namespace {

constexpr uint64_t kBurstMax = 256;  // The caller looks for answers after so many requests.
constexpr int64_t kWaitNsMax = 100 * base::kNsPerMs;

}  // namespace

Window::Window(Workload& workload, Target& target, const Pace& pace)
    : workload_(workload),
      target_(target),
      pace_(pace),
      interval_ns_(pace.rate > 0 ? 1e9 / pace.rate : 0),
      start_ns_(base::monotonic_ns()),
      now_ns_(start_ns_),
      open_(pace.window),
      free_tags_(pace.window) {
  CASBOOK_ASSERT(pace.window > 0 && pace.patience_ms == 0);
  std::iota(free_tags_.rbegin(), free_tags_.rend(), 0);
}

Tally Window::run() {
  while (has_more() || free_tags_.size() < open_.size()) {
    submit_due();
    target_.collect(choose_wait_ns(), answers_);
    now_ns_ = base::monotonic_ns();
    take_answers();
  }
  tally_.add(target_.take_errors());
  return tally_;
}

int64_t Window::find_due_ns(uint64_t index) const {
  return interval_ns_ > 0 ? start_ns_ + static_cast<int64_t>(index * interval_ns_) : now_ns_;
}

bool Window::has_more() const {
  const int64_t due_ns = find_due_ns(sent_count_);
  if (pace_.end_ns && due_ns > *pace_.end_ns) return false;
  return sent_count_ < pace_.count_requests() && due_ns - start_ns_ < pace_.seconds * 1e9;
}

void Window::submit_due() {
  if (!has_more()) return;
  const uint64_t count_max =
      std::min<uint64_t>({kBurstMax, free_tags_.size(), pace_.count_requests() - sent_count_});
  uint64_t count = 0;
  while (count < count_max && find_due_ns(sent_count_ + count) <= now_ns_) ++count;
  if (count == 0) return;
  workload_.fill(burst_, count);
  for (Request& request : burst_) {
    request.due_ns = find_due_ns(sent_count_++);
    request.has_failed = pace_.expects_failovers;
    const uint32_t tag = free_tags_.back();
    free_tags_.pop_back();
    open_[tag] = request;
    target_.submit(request, tag, answers_);
  }
}

int64_t Window::choose_wait_ns() const {
  if (!answers_.empty()) return 0;
  if (!has_more() || free_tags_.empty()) return kWaitNsMax;
  return std::clamp<int64_t>(find_due_ns(sent_count_) - base::monotonic_ns(), 0, kWaitNsMax);
}

void Window::take_answers() {
  const bool target_retries = target_.retries_itself();
  std::vector<uint32_t> failed_tags;
  for (const auto& [tag, answer] : answers_) {
    CASBOOK_ASSERT(tag < open_.size() && free_tags_.size() < open_.size());
    if (answer.status == Status::failed) {
      failed_tags.push_back(tag);
      continue;
    }
    tally_.count(open_[tag], answer, now_ns_, target_retries);
    workload_.note_answered(open_[tag]);
    free_tags_.push_back(tag);
  }
  answers_.clear();
  for (const uint32_t tag : failed_tags) {
    if (now_ns_ - open_[tag].due_ns > kRetryNsMax) give_up(target_.take_errors());
    open_[tag].has_failed = true;
    target_.submit(open_[tag], tag, answers_);
  }
}

}  // namespace casbook::load
