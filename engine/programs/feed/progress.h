// Measures how far the target is behind this host's book.
//
// Thread-safe. The metrics are read by other threads, so the lag keeps growing while the feed's own
// thread waits for the target.
#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "api/core.h"
#include "base/clock.h"
#include "shared/feed_mark.h"

namespace casbook::feed {

// Returns the LSN of the last record that has the book's best level, and so may be sent.
uint64_t last_sendable_lsn(const api::Core& core);

class Progress {
 public:
  struct Report {
    // The target is known to have all records that were sendable this long ago.
    int64_t lag_ns = 0;
    std::optional<uint64_t>
        lag_records;  // empty while the book or the target's position is unknown
    bool is_standby = false;
    uint64_t error_count = 0;
  };

  explicit Progress(daemon::FeedTarget target) : target_(target) {}

  // Measures against this file of the book from now on. Null means that the book is missing.
  void watch(std::shared_ptr<const api::Core> core);
  // Notes that the target has all records up to this position. Precondition: a book is watched.
  void note_target(Position position);
  // Returns whether the role has changed.
  bool set_standby(bool is_standby);
  void count_error();

  Report report() const;

 private:
  // The last sendable record at some moment.
  struct Mark {
    uint64_t lsn = 0;
    int64_t time_ns = 0;
  };
  Mark take_mark() const;

  const daemon::FeedTarget target_;
  mutable std::mutex mutex_;
  std::shared_ptr<const api::Core> core_;
  std::optional<uint64_t> target_lsn_;
  std::optional<daemon::FeedMark> page_mark_;  // on the file of `core_`
  // A busy book is always ahead of its target, so the lag is measured to an earlier end of the log.
  Mark awaited_;
  int64_t reached_ns_ = base::monotonic_ns();  // the time of the last mark that the target reached
  bool is_standby_ = false;
  uint64_t error_count_ = 0;
};

}  // namespace casbook::feed
