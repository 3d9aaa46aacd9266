// How far the index and the archive are behind the journal, and how much that slows the payers.
#pragma once

#include <algorithm>

#include "base/atomic.h"
#include "base/probe.h"

namespace casbook::daemon {

// Returns how long the journal waits after each record at this lag. The pause grows from nothing
// at a million records to its limit at twice that. The limit still allows 50,000 records a second,
// so that a stuck indexer stops no payments.
inline int64_t find_record_pause_ns(uint64_t lag_records) {
  constexpr uint64_t kPauseNsMax = 20'000;
  const uint64_t free_records = 1'000'000 / base::tuning.file_size_divisor;
  const uint64_t excess = std::clamp(lag_records, free_records, 2 * free_records) - free_records;
  return static_cast<int64_t>(kPauseNsMax * excess / free_records);
}

// The lag of this daemon, for its metrics only.
inline base::PrivateAtomic<uint64_t> shown_history_lag{};

}  // namespace casbook::daemon
