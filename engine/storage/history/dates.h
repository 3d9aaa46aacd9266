// The dates of a run of records. Marks have none. Archive files and index runs store this struct.
#pragma once

#include <algorithm>
#include <cstdint>

namespace casbook::past {

struct Dates {
  int64_t min_ms = INT64_MAX;
  int64_t max_ms = 0;
  // These describe only the records that have a date.
  uint64_t count = 0;
  uint64_t first_lsn = 0;
  uint64_t last_lsn = 0;

  void add(uint64_t lsn, int64_t time_ms) {
    if (time_ms != 0) add({time_ms, time_ms, 1, lsn, lsn});
  }
  void add(const Dates& later) {
    if (later.count == 0) return;
    min_ms = std::min(min_ms, later.min_ms);
    max_ms = std::max(max_ms, later.max_ms);
    if (count == 0) first_lsn = later.first_lsn;
    last_lsn = later.last_lsn;
    count += later.count;
  }
};

}  // namespace casbook::past
