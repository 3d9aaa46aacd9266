// Finds the places at which times begin in a host's history, by the rule of calendar.h.
#pragma once

#include "history/calendar.h"
#include "history/index/index.h"

namespace casbook::history {

class CutSearch {
 public:
  // Precondition: the timeline is open. It and `times` outlive the search.
  CutSearch(Timeline& timeline, std::span<const int64_t> times)
      : timeline_(timeline), times_(times) {}

  // Collects the dates. It reads only the records that have no summary. Errors: those of reading.
  Result<void> open();
  // Precondition: the time is one of `times`. Errors also: past_missing, because any record of a
  // gap next to the cut may be on either side of it.
  Result<Cut> find(int64_t time_ms);

 private:
  Result<void> add(const IndexPart& piece, std::vector<DateSpan>& spans);
  Result<void> scan(Range range, std::vector<DateSpan>& spans);

  Timeline& timeline_;
  const std::span<const int64_t> times_;
  std::vector<DateSpan> spans_;
  std::vector<std::pair<Range, Error>> unreadable_;
};

// Adds a record that the history lacks, but of which a date is known, in the order of the LSNs.
void add_layout_point(std::vector<DateSpan>& spans, uint64_t lsn, int64_t time_ms);

}  // namespace casbook::history
