#include "gateway/commands/loop.h"

#include <utility>

#include "base/clock.h"

namespace casbook::gateway {

EventRelay::EventRelay(arena::EventLine& event, uv_async_t* wake)
    : event_(event), wake_(wake), thread_([this] { run(); }) {}

EventRelay::~EventRelay() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void EventRelay::ask() {
  {
    const std::lock_guard lock(mutex_);
    is_asked_ = true;
  }
  changed_.notify_one();
}

bool EventRelay::wait_until_asked() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return is_asked_ || is_stopping_; });
  is_asked_ = false;
  return !is_stopping_;
}

void EventRelay::run() {
  constexpr int64_t kPeriodNs = 10'000'000;
  while (wait_until_asked()) {
    const int64_t until_ns = base::monotonic_ns() + kPeriodNs;
    do {
      // [event] Acquire, before waking the loop: the loop then sees what all notifications so far
      // have published, and a later one ends the sleep.
      const uint64_t ticket = event_.sequence.load_acquire();
      uv_async_send(wake_);
      arena::wait(event_, ticket, until_ns);
    } while (base::monotonic_ns() < until_ns);
  }
}

}  // namespace casbook::gateway
