// The probes as a source sees them that is compiled once, for both the plain and the instrumented
// engine. It may include every header. The build fails if its code reaches a probe, even through an
// inline function, so no test loses a probe unnoticed.
#pragma once

#ifdef CASBOOK_UNPROBED

#include <cstdint>

#define CASBOOK_NEEDS_PROBES gnu::error("add this source to engine/probed_sources.txt")

namespace casbook::base {

enum class FaultPoint : uint16_t;
enum class Mutant : uint16_t;
struct Tuning;

[[CASBOOK_NEEDS_PROBES]] void access_point(const void* address);
[[CASBOOK_NEEDS_PROBES]] void cas_point(const void* address);
[[CASBOOK_NEEDS_PROBES]] void pause_point();
[[CASBOOK_NEEDS_PROBES]] void fault_point(FaultPoint point);
[[CASBOOK_NEEDS_PROBES]] bool mutated(Mutant mutant);
[[CASBOOK_NEEDS_PROBES]] void arm_fault_from_environment();
// Marks any other inline code that differs between the engines.
[[CASBOOK_NEEDS_PROBES]] void require_probes();
// No engine defines this symbol.
// NOLINTNEXTLINE(readability-identifier-naming): probe.h names it
extern const Tuning tuning asm("add_this_source_to_probed_sources.txt");

// These come from the engine that is linked (unprobed.cc), so they show the time of a test.
int64_t wall_clock_ms();
int64_t boot_clock_ns();
int64_t monotonic_ns();
bool simulate_sleep_until(int64_t until_ns);

}  // namespace casbook::base

#endif
