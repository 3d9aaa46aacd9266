// Pauses of a thread that waits for another one. A simulator has only one thread, so it runs the
// other parties from the hook here.
#pragma once

#include <cstdint>

#include "base/clock.h"

namespace casbook::base {

#ifdef CASBOOK_INSTRUMENTED
// Replaces each sleep until a time of monotonic_ns(). It may return earlier, as a sleep may.
inline thread_local void (*sleep_hook)(int64_t until_ns) = nullptr;
#endif

#ifndef CASBOOK_UNPROBED
// Returns whether the hook has replaced the sleep.
inline bool simulate_sleep_until([[maybe_unused]] int64_t until_ns) {
#ifdef CASBOOK_INSTRUMENTED
  if (sleep_hook) {
    sleep_hook(until_ns);
    return true;
  }
#endif
  return false;
}
#endif

// Sleeps for `ns`, or until a signal arrives.
inline void sleep_ns(int64_t ns) {
  if (simulate_sleep_until(monotonic_ns() + ns)) return;
  const timespec pause{.tv_sec = ns / 1'000'000'000, .tv_nsec = ns % 1'000'000'000};
  nanosleep(&pause, nullptr);
}

}  // namespace casbook::base
