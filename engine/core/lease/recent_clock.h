// Caches CLOCK_BOOTTIME, which costs five times as much to read as the date. Two of the three reads
// in an acquire and release only report whether a deadline has passed. The cached value answers
// that if the deadline is distant and the date has not ticked. It never decides a takeover.
#pragma once

#include "base/clock.h"

namespace casbook::lease {

class RecentClock {
 public:
  // Reads the clock. The caller must have read `date_ms` immediately before.
  int64_t read(int64_t date_ms) {
    tick_ = tick_of(date_ms);
    return now_ns_ = base::boot_clock_ns();
  }
  // Returns a time on the same side of the deadline as now, at most one tick old.
  int64_t read_for(int64_t deadline_ns, int64_t date_ms) {
    constexpr int64_t kFarNs = 500'000'000;
    return tick_of(date_ms) == tick_ && deadline_ns > now_ns_ + kFarNs ? now_ns_ : read(date_ms);
  }

 private:
  static int64_t tick_of(int64_t date_ms) {
#ifdef CASBOOK_INSTRUMENTED
    date_ms += base::injected_clock.boot_offset_ns;  // tests step one clock without the other
#elif defined(CASBOOK_UNPROBED)
    base::require_probes();
#endif
    return date_ms;
  }

  int64_t tick_ = 0, now_ns_ = 0;
};

}  // namespace casbook::lease
