// Keeps background reading or sending below a rate, by sleeping before what would come too early.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <thread>

#include "base/clock.h"

namespace casbook::daemon {

class Throttle {
 public:
  // 0 means no limit.
  explicit Throttle(uint64_t bytes_per_second)
      : bytes_per_second_(bytes_per_second), begun_ns_(base::monotonic_ns()) {}

  void pass(uint64_t bytes, const std::function<bool()>& must_stop) {
    constexpr int64_t kSleepNsMax = 50 * base::kNsPerMs;
    bytes_ += bytes;
    if (bytes_per_second_ == 0) return;
    const double seconds = static_cast<double>(bytes_) / static_cast<double>(bytes_per_second_);
    const int64_t due_ns = begun_ns_ + static_cast<int64_t>(seconds * 1e9);
    // Bounded by the time that these bytes are worth.
    while (!must_stop()) {
      const int64_t left_ns = due_ns - base::monotonic_ns();
      if (left_ns <= 0) return;
      std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(left_ns, kSleepNsMax)));
    }
  }

  uint64_t bytes() const { return bytes_; }

 private:
  const uint64_t bytes_per_second_;
  const int64_t begun_ns_;
  uint64_t bytes_ = 0;
};

}  // namespace casbook::daemon
