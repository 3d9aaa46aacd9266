// Decides how much of its journal a node reads when it starts. Its host's callers wait for that
// long, so the amount must not depend on the length of the journal.
#pragma once

#include "journal/entry_reader.h"

namespace casbook::raft {

// With the defaults, all segments are read.
struct LogStart {
  // The entries up to here are committed, and the file `configuration` covers them.
  uint64_t committed_index = 0;
  uint64_t applied_lsn = 0;  // the last durable record in this host's arena
  uint64_t kept_bytes = 0;   // About so much before both is read, for followers that lag.
};

// Returns how many of the oldest segments the log may treat as compacted. The others have the
// applied record, and a record at or before the committed entry.
size_t count_skipped_segments(std::span<const journal::Segment> segments, const LogStart& start);

}  // namespace casbook::raft
