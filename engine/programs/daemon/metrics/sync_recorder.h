// Adds the durations of an appender's syncs to the arena's histogram, each sync at most once.
#pragma once

#include "arena/duration_line.h"
#include "journal/appender.h"

namespace casbook::daemon {

// Not thread-safe.
class SyncRecorder {
 public:
  // Records the last sync if it is new. Call this after each completion, because the appender
  // remembers only one sync.
  void record(const journal::Appender& appender, arena::JournalLines& lines) {
    const auto sync = appender.sync_time();
    if (sync.count == recorded_count_) return;
    recorded_count_ = sync.count;
    arena::add_duration(lines.sync, std::chrono::nanoseconds(sync.last_ns));
  }

 private:
  uint64_t recorded_count_ = 0;
};

}  // namespace casbook::daemon
