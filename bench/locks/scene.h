// Measurements on one lock. Callers are threads of forked processes, which are killed at the end.
// Each returns nothing if a caller failed, had no answer in time, or held the lock beside another.
#pragma once

#include <cstdint>
#include <optional>

#include "locks/service.h"

namespace casbook::locks {

struct Service {
  std::string name, address;
  std::unique_ptr<Lock> (*connect)(const Place&);
  int64_t victim_ttl_ms = 5000;  // outlasts the forming of a line
};

// Returns the microseconds of one acquire and release.
std::optional<double> time_pair(const Service& service, double seconds);

struct Handover {
  double release_us, grant_us;  // medians from the call of the release: to its return, to the grant
};
// Each caller holds the lock for a millisecond and joins the line again.
std::optional<Handover> time_line(const Service& service, uint32_t waiters, uint32_t turns);

struct Contention {
  double handovers_per_second;  // grants to another process than the previous holder
  uint64_t longest_wait;        // the most hand-overs between a call and its grant
};
// Each process releases the lock as soon as it has it, and asks again. A warm-up comes first.
std::optional<Contention> time_contention(const Service& service, uint32_t processes,
                                          double seconds);

// Kills the holder, and the first `dead` of the waiters. Returns the milliseconds to the next
// grant.
std::optional<double> time_death(const Service& service, uint32_t waiters, uint32_t dead);

}  // namespace casbook::locks
