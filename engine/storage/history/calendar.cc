#include "history/calendar.h"

#include <optional>

#include "base/assert.h"
#include "book/ids/age.h"

namespace casbook::history {
namespace {

// Threads read the clock before they commit, so their records overtake each other.
constexpr int64_t kDateJitterMs = 1000;
// A longer step between two dates is a jump.
constexpr int64_t kDateStepMsMax = book::kDateToleranceMs;
constexpr int64_t kOutlastMs = 3'600'000;

bool straddles(const Dates& dates, int64_t time_ms) {
  return dates.min_ms < time_ms && time_ms <= dates.max_ms;
}

// Judges the dates once. It gives up at the first span whose summary is not enough.
class DateJudge {
 public:
  explicit DateJudge(std::span<const DateSpan> spans) : spans_(spans) {}

  // The result is valid only if unclear() is empty afterwards.
  Cut find_cut(int64_t time_ms) {
    for (size_t next = 0; !unclear_ && (next < spans_.size() || try_outlast(next));)
      next = judge(next);
    return unclear_ ? Cut{} : place_cut(time_ms);
  }
  std::optional<size_t> unclear() const { return unclear_; }

 private:
  // The end of a list of spans, back to its last jump that is longer than the time since.
  struct Run {
    size_t begin = 0;
    int64_t lasted_ms = 0;
    bool follows_jump = false;
  };
  struct DateBounds {
    int64_t low_ms = INT64_MIN;
    int64_t high_ms = INT64_MAX;
  };

  const Dates& dates_of(size_t span) const { return spans_[span].dates; }
  int64_t high_ms() const { return highs_.back(); }
  bool is_behind(int64_t date_ms) const {
    return !highs_.empty() && date_ms < high_ms() - kDateJitterMs;
  }
  bool is_clear(size_t span) {
    if (!spans_[span].is_even) unclear_ = span;
    return spans_[span].is_even;
  }

  void believe(size_t span) {
    highs_.push_back(std::max(highs_.empty() ? INT64_MIN : high_ms(), dates_of(span).max_ms));
    believed_.push_back(span);
    keep_believed(believed_.size());
  }
  void keep_believed(size_t count) {
    believed_.resize(count);
    highs_.resize(count);
    behind_.clear();
    searched_ms_ = INT64_MAX;
  }

  // Returns the span to judge next.
  size_t judge(size_t span) {
    const Dates& dates = dates_of(span);
    if (is_behind(dates.min_ms)) {
      const bool returns = is_in_last_jump(dates);
      const bool catches_up = !is_behind(dates.max_ms);
      if (unclear_ || ((returns || catches_up) && !is_clear(span))) return span;
      if (returns) {
        keep_believed(last_run_.begin);
        return span;
      }
      behind_.push_back(span);
      if (!catches_up) return span + 1;
    } else if (!behind_.empty() &&
               dates.min_ms - dates_of(behind_.back()).max_ms <= kDateStepMsMax) {
      behind_.push_back(span);  // The step with which they catch up counts too.
    }
    if (size_t again = 0; try_outlast(again)) return again;
    believe(span);
    return span + 1;
  }

  // Counts only the time within `bounds`.
  Run find_last_run(std::span<const size_t> list, DateBounds bounds) {
    CASBOOK_ASSERT(!list.empty());
    const auto bound = [&](int64_t ms) { return std::clamp(ms, bounds.low_ms, bounds.high_ms); };
    for (Run run{list.size() - 1};; --run.begin) {
      const Dates& dates = dates_of(list[run.begin]);
      // Otherwise it cannot hide a jump that matters.
      const bool is_long = dates.max_ms - dates.min_ms > run.lasted_ms + kDateStepMsMax;
      if (is_long && !is_clear(list[run.begin])) return run;
      run.lasted_ms += bound(dates.max_ms) - bound(dates.min_ms);
      if (run.begin == 0 || dates.min_ms <= bounds.low_ms) return run;
      const Dates& before = dates_of(list[run.begin - 1]);
      run.follows_jump = std::abs(dates.min_ms - before.max_ms) > run.lasted_ms + kDateStepMsMax;
      // The highest date of a span that is not even need not be its last.
      const bool may_follow_jump =
          run.follows_jump || dates.min_ms - before.min_ms > run.lasted_ms + kDateStepMsMax;
      if (may_follow_jump && !is_clear(list[run.begin - 1])) return {run.begin, run.lasted_ms};
      if (run.follows_jump) return run;
      run.lasted_ms += bound(dates.min_ms) - bound(before.max_ms);
    }
  }

  // Case 1 of calendar.h.
  bool is_in_last_jump(const Dates& dates) {
    if (dates.max_ms < dates_of(believed_.front()).min_ms - kDateStepMsMax) return false;
    if (dates.min_ms < searched_ms_) {
      searched_ms_ = dates.min_ms;
      last_run_ = find_last_run(believed_, {.low_ms = searched_ms_});
    }
    if (!last_run_.follows_jump) return false;
    const int64_t expected_ms = highs_[last_run_.begin - 1] + last_run_.lasted_ms;
    // The steps into the jump and out of it have each taken some time.
    return dates.max_ms >= expected_ms - kDateStepMsMax &&
           dates.min_ms <= expected_ms + 2 * kDateStepMsMax &&
           dates.min_ms < dates_of(believed_[last_run_.begin]).min_ms - kDateJitterMs;
  }

  // Case 2 of calendar.h. Sets `next` to the span from which to judge again.
  bool try_outlast(size_t& next) {
    Dates all;
    for (const size_t span : behind_) all.add(dates_of(span));
    if (behind_.empty() || all.max_ms - all.min_ms <= kOutlastMs) return false;
    const Run run = find_last_run(behind_, {.high_ms = high_ms()});
    const int64_t low_ms = dates_of(behind_[run.begin]).min_ms;
    const auto kept = static_cast<size_t>(std::ranges::upper_bound(highs_, low_ms + kDateJitterMs) -
                                          highs_.begin());
    int64_t lead_ms = run.lasted_ms - kOutlastMs;
    for (size_t end = believed_.size(); end > kept && lead_ms > 0 && !unclear_;) {
      const Run above = find_last_run(std::span(believed_).first(end), {.low_ms = low_ms});
      lead_ms -= above.lasted_ms;
      end = above.begin;
    }
    if (unclear_ || lead_ms <= 0 || (kept < believed_.size() && !is_clear(believed_[kept])))
      return false;
    next = behind_[run.begin];
    keep_believed(kept);
    return true;
  }

  // Believed records overtake each other by less than a second. There the majority decides.
  Cut place_cut(int64_t time_ms) {
    size_t next = 0;
    int64_t lead = 0;
    for (const size_t span : believed_) {
      const auto count = static_cast<int64_t>(dates_of(span).count);
      lead += dates_of(span).max_ms < time_ms ? count : -count;
      if (lead < 0) continue;
      lead = 0;
      next = span + 1;
    }
    // No later date bounds the last records. They count as far ahead as they are dated behind.
    const auto is_near = [&](size_t span) {
      return time_ms - high_ms() > high_ms() - dates_of(span).min_ms;
    };
    if (!behind_.empty() && std::ranges::all_of(behind_, is_near)) next = spans_.size();
    Cut cut;
    if (next != 0 && is_clear(next - 1))
      cut = {dates_of(next - 1).last_lsn, dates_of(next - 1).max_ms};
    if (next == spans_.size()) return cut;
    cut.next_lsn = dates_of(next).first_lsn;
    cut.is_doubtful = !std::ranges::binary_search(believed_, next);
    return cut;
  }

  const std::span<const DateSpan> spans_;
  std::vector<size_t> believed_;
  std::vector<int64_t> highs_;       // the latest date up to each believed span
  std::vector<size_t> behind_;       // since the last believed span
  Run last_run_;                     // of the believed spans
  int64_t searched_ms_ = INT64_MAX;  // `last_run_` was searched down to this date
  std::optional<size_t> unclear_;
};

Result<void> split_span(std::vector<DateSpan>& spans, size_t span, const SplitSpan& split) {
  std::vector<DateSpan> parts;
  if (auto done = split(spans[span], parts); !done) return done;
  const auto place = spans.erase(spans.begin() + static_cast<ptrdiff_t>(span));
  spans.insert(place, parts.begin(), parts.end());
  return {};
}

}  // namespace

void EvenSpans::add(uint64_t lsn, int64_t time_ms) {
  if (time_ms == 0) return;
  const auto continues = [&](const Dates& last) {
    const auto is_between = [&](int64_t one) { return last.max_ms < one && one <= time_ms; };
    return last.max_ms <= time_ms && time_ms - last.max_ms <= kDateStepMsMax &&
           std::ranges::none_of(times_, is_between);
  };
  if (!std::exchange(has_own_span_, true) || !continues(spans_.back().dates))
    spans_.push_back({.dates = {}, .is_even = true});
  spans_.back().dates.add(lsn, time_ms);
}

std::string describe_doubtful_cut(uint64_t next_lsn) {
  return "a wrong clock has dated the record at LSN " + std::to_string(next_lsn) +
         ". It and the wrongly dated records after it count as later than the given time";
}

Result<Cut> find_cut_among(std::vector<DateSpan>& spans, int64_t time_ms, const SplitSpan& split) {
  for (size_t span = 0; span < spans.size(); ++span)
    while (span < spans.size() && straddles(spans[span].dates, time_ms))
      if (auto done = split_span(spans, span, split); !done) return done.error();
  // Progress: each round splits a span.
  for (;;) {
    DateJudge judge(spans);
    const Cut cut = judge.find_cut(time_ms);
    if (!judge.unclear()) return cut;
    CASBOOK_ASSERT(!spans[*judge.unclear()].is_even);
    // Damage must not fail a period that lies elsewhere, so the summary then has to do. A later
    // search for a time within that span still tries to split it, and so reports the damage.
    if (!split_span(spans, *judge.unclear(), split)) spans[*judge.unclear()].is_even = true;
  }
}

}  // namespace casbook::history
