// Emits the inline functions that unprobed.h declares without their bodies.
#include "base/clock.h"
#include "base/sleep.h"

namespace casbook::base {
namespace {

[[gnu::used]] constexpr auto kEmittedWallClock = &wall_clock_ms;
[[gnu::used]] constexpr auto kEmittedBootClock = &boot_clock_ns;
[[gnu::used]] constexpr auto kEmittedMonotonicClock = &monotonic_ns;
[[gnu::used]] constexpr auto kEmittedSleep = &simulate_sleep_until;

}  // namespace
}  // namespace casbook::base
