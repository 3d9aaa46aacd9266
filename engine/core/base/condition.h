// A condition variable whose timed waits follow the monotonic clock. Before glibc 2.30, those of
// the standard library follow the wall clock, so a step back would delay the renewal of a lease.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>

#include <pthread.h>

#include "base/assert.h"
#include "base/clock.h"

namespace casbook::base {

class Condition {
 public:
  using Lock = std::unique_lock<std::mutex>;

  Condition() {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&condition_, &attributes);
    pthread_condattr_destroy(&attributes);
  }
  Condition(const Condition&) = delete;
  Condition& operator=(const Condition&) = delete;
  ~Condition() { pthread_cond_destroy(&condition_); }

  void notify_one() { pthread_cond_signal(&condition_); }
  void notify_all() { pthread_cond_broadcast(&condition_); }

  void wait(Lock& lock, const auto& is_ready) {
    CASBOOK_ASSERT(lock.owns_lock());
    while (!is_ready()) pthread_cond_wait(&condition_, lock.mutex()->native_handle());
  }

  // May return early without a notification.
  void wait_for(Lock& lock, std::chrono::nanoseconds time) { wait_until(lock, end_of(time)); }

  void wait_for(Lock& lock, std::chrono::nanoseconds time, const auto& is_ready) {
    const timespec end = end_of(time);
    for (bool has_time = true; has_time && !is_ready();) has_time = wait_until(lock, end);
  }

 private:
  static timespec end_of(std::chrono::nanoseconds time) {
    constexpr int64_t kNsPerSecond = 1000 * kNsPerMs;
    timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t now_ns = to_ns(now);
    const int64_t end_ns = now_ns + std::clamp<int64_t>(time.count(), 0, INT64_MAX - now_ns);
    return {end_ns / kNsPerSecond, end_ns % kNsPerSecond};
  }

  // Returns false if the time is over.
  bool wait_until(Lock& lock, const timespec& end) {
    CASBOOK_ASSERT(lock.owns_lock());
    return pthread_cond_timedwait(&condition_, lock.mutex()->native_handle(), &end) == 0;
  }

  pthread_cond_t condition_;
};

}  // namespace casbook::base
