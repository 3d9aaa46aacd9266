// The one brake on the writers. The journal pauses while background work that they depend on is
// behind, which slows every caller that waits for a level and leaves the processors to that work.
//
// The pause follows from the present backlog alone, so it ends together with that backlog.
#pragma once

#include <algorithm>

#include "base/atomic.h"
#include "base/probe.h"

namespace casbook::daemon {

struct Backlog {
  uint64_t unindexed_records = 0;
  // The share of the fuller table that no payer can reuse, while a spill is under way.
  double unspilled_share = 0;
};

// Returns how long the journal waits after each record. The pause grows from nothing to its limit
// between one and two million records, or while the last quarter of a table fills. The limit still
// allows 50,000 records a second, so that stuck work stops no payments.
inline int64_t find_record_pause_ns(const Backlog& backlog) {
  constexpr double kPauseNsMax = 20'000;
  constexpr double kFreeShare = 0.75;
  const auto free_records = 1e6 / static_cast<double>(base::tuning.file_size_divisor);
  const double index_pressure = static_cast<double>(backlog.unindexed_records) / free_records - 1;
  const double spill_pressure = (backlog.unspilled_share - kFreeShare) / (1 - kFreeShare);
  const double pressure = std::clamp(std::max(index_pressure, spill_pressure), 0.0, 1.0);
  return static_cast<int64_t>(kPauseNsMax * pressure);
}

// The figures of this daemon, for its metrics only.
inline base::PrivateAtomic<uint64_t> shown_history_lag{};
inline base::PrivateAtomic<int64_t> shown_record_pause_ns{};

}  // namespace casbook::daemon
