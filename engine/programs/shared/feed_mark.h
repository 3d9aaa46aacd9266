// How a feed tells the daemon's page how far it has got. A feed may have only read access to the
// book and its directory, so it holds a read lock on one byte far beyond the end of the book's
// file, and the offset of that byte is the message:
//
//   bit  61      1: the arena's locks are near 2^40, and those of `casbook apply` start at 2^62
//   bits 59-60   the FeedTarget
//   bits 48-58   the low bits of the process ID, which tell feeds with the same target apart
//   bits 0-47    the LSN of the last record that the target has
//
// The kernel removes the lock when the feed ends, however it ends.
#pragma once

#include <vector>

#include "arena/arena.h"
#include "arena/os_file.h"

namespace casbook::daemon {

enum class FeedTarget : uint8_t { standard_output, postgresql, redis };

const char* name_of(FeedTarget target);

// It keeps the book's file open, so it must not outlive the use of that file. Not thread-safe.
class FeedMark {
 public:
  // If the file cannot be opened or has been replaced, the feed is not shown.
  FeedMark(const arena::Mapping& mapping, FeedTarget target);

  // Reports that the target has all records up to `lsn`. It never waits.
  void move_to(uint64_t lsn);

 private:
  arena::OsFile file_;
  const uint64_t base_offset_;
  uint64_t offset_ = 0;  // of the lock that is held, or 0
};

struct FeedStatus {
  FeedTarget target;
  uint64_t sent_lsn;

  uint64_t count_lag(uint64_t durable_lsn) const {
    return durable_lsn > sent_lsn ? durable_lsn - sent_lsn : 0;
  }
  bool operator==(const FeedStatus&) const = default;
};

// Returns the status of up to 16 feeds that read this file of the book, ordered by target.
std::vector<FeedStatus> read_feed_marks(const arena::Mapping& mapping);

}  // namespace casbook::daemon
