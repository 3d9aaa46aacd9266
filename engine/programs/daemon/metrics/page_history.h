// The last hour of the figures that the page draws, with one sample every five seconds. It is kept
// in the daemon's memory, so it is there when the page is opened and is lost at a restart.
#pragma once

#include <deque>
#include <optional>

#include "api/core.h"
#include "arena/duration_line.h"
#include "daemon/metrics/page_context.h"

namespace casbook::daemon {

// Not thread-safe. All times are of the monotonic clock.
class PageHistory {
 public:
  static constexpr int64_t kStepMs = 5000;
  static constexpr int64_t kSpanMs = 3'600'000;
  static constexpr int64_t kForecastSpanMs = 600'000;

  // The tables whose use is sampled.
  struct TableUse {
    uint64_t accounts = 0, holds = 0;
  };
  static TableUse read_table_use(const api::Core& core);

  bool is_due(int64_t now_ms) const;
  // Adds a sample and drops those older than kSpanMs. It reads counters and scans no table.
  // Precondition: is_due(now_ms).
  void add_sample(const api::Core& core, const PageContext& context, int64_t now_ms);

  // Returns one JSON array for each figure, oldest sample first, with null for unknown values.
  std::string format(int64_t now_ms) const;
  // Returns the use of the tables kForecastSpanMs ago, or at the first sample if that is later.
  std::optional<TableUse> find_earlier_use(int64_t now_ms) const;

 private:
  struct Counters {
    uint64_t file = 0;  // counters start at zero in each file of the book
    uint64_t payments = 0, refusals = 0;
    arena::Durations waits, syncs;
  };
  struct Sample {
    int64_t at_ms = 0;
    TableUse use{};
    std::optional<uint64_t> gateway_clients{}, feed_lag{};
    // These cover the time since the previous sample.
    std::optional<double> payments_per_second{}, refusals_per_second{};
    std::optional<int64_t> wait_p99_ns{}, sync_p99_ns{};
  };
  static Counters read_counters(const api::Core& core);

  std::deque<Sample> samples_;  // oldest first
  Counters counters_;           // as of the last sample
};

}  // namespace casbook::daemon
