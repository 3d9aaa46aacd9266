// Finds the place in the log at which a time begins, although dates do not always grow along it.
#pragma once

#include "history/index/index.h"

namespace casbook::past {

// The cut is where the records before the time lead those from it on by most.
class CutSearch {
 public:
  explicit CutSearch(int64_t time_ms) : time_ms_(time_ms) {}

  bool is_on_one_side(const Dates& dates) const {
    return dates.max_ms < time_ms_ || dates.min_ms >= time_ms_;
  }
  // Precondition: is_on_one_side(), and these records follow those that were added before.
  void add(const Dates& dates);
  // Treats records that cannot be read like a gap, for which finish() returns `error`.
  void skip(Range records, const Error& error) { skipped_.emplace_back(records, error); }
  // Returns the LSN of the last record before the cut. Errors: past_missing, because any record of
  // a gap next to the cut may be on either side of it.
  Result<uint64_t> finish(const Timeline& timeline) const;

 private:
  int64_t time_ms_;
  int64_t lead_ = 0;  // against the lead at the cut
  // The dated records at both sides of the cut.
  uint64_t lsn_ = 0;
  uint64_t next_lsn_ = 0;
  std::vector<std::pair<Range, Error>> skipped_;
};

// Adds all records of the timeline to each search. It reads only those runs, chunks and files whose
// dates lie on both sides of a cut.
Result<void> search_cuts(Timeline& timeline, std::span<CutSearch> searches);

}  // namespace casbook::past
