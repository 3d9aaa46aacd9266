// The one rule that turns a time into a place in the log, although clocks can be wrong.
//
// A record's date is believed unless it is more than a second behind an earlier believed date. A
// time ends after the last believed record before it. So the records of a slow clock never enter a
// period that has ended. They count with the next believed record instead.
//
// A clock that was fast would leave all later records behind, so belief is withdrawn in two cases:
//
// 1. The dates jumped ahead, ran on for less time than the jump, and have now returned to where the
//    clock would be without that jump. Only the newest such jump can be taken back at once.
// 2. The records that are behind have run on for an hour longer than the believed dates above them.
//
// In a served book the daemon writes a dated record every minute, so only a downtime looks like a
// jump. Case 1 takes that back only for a clock that is slow by as much as the book was down.
//
// The search reads only the spans that it must. If clocks with several different errors have each
// run for over an hour, case 2 can therefore depend on where the spans begin, in rare near ties.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include <casbook/result.h>

namespace casbook::history {

// The dates of a run of records. Marks have none. Archive files and index runs store this struct.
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

// Consecutive dated records, of which only a summary is known.
struct DateSpan {
  Dates dates;
  bool is_even = false;     // The dates never fall, and never jump.
  bool is_indexed = false;  // The index has the summaries of its parts.
};

// Collects single dates as even spans, none of which has dates on both sides of one of the `times`.
class EvenSpans {
 public:
  EvenSpans(std::span<const int64_t> times, std::vector<DateSpan>& into)
      : times_(times), spans_(into) {}
  // Precondition: the record follows those in the spans. A date of 0 is left out.
  void add(uint64_t lsn, int64_t time_ms);

 private:
  const std::span<const int64_t> times_;
  std::vector<DateSpan>& spans_;
  bool has_own_span_ = false;
};

struct Cut {
  // These describe the dated records at both sides of the cut, and are 0 without such a record.
  uint64_t lsn = 0;
  int64_t time_ms = 0;
  uint64_t next_lsn = 0;
  bool is_doubtful = false;  // The next record has a wrong date, and may belong before the cut.
};

// Returns a warning for an operator about a doubtful cut before that record.
std::string describe_doubtful_cut(uint64_t next_lsn);

// Appends the parts of a span that is not even. Even parts come from EvenSpans.
using SplitSpan = std::function<Result<void>(const DateSpan&, std::vector<DateSpan>&)>;

// Returns the cut between the records before `time_ms` and the others. It splits only those spans
// whose summaries leave the answer open. Errors: those of `split`.
Result<Cut> find_cut_among(std::vector<DateSpan>& spans, int64_t time_ms, const SplitSpan& split);

}  // namespace casbook::history
