// Tests the rule that maps a time to a log position, with timestamps from correct and wrong clocks.
#include <vector>

#include <gtest/gtest.h>

#include "history/calendar.h"
#include "support/random.h"
#include "support/run_settings.h"

namespace casbook::calendar_test {
namespace {

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kHourMs = 60 * kMinuteMs;
constexpr int64_t kDayMs = 24 * kHourMs;
constexpr int64_t kStartMs = 20'000 * kDayMs;

// The dates of a book that writes a record every minute. The first record has the LSN 1.
class DatedLog {
 public:
  void write(int64_t minutes, int64_t ahead_ms = 0) {
    for (; minutes > 0; --minutes) {
      dates_.push_back(now_ms_ + ahead_ms);
      now_ms_ += kMinuteMs;
    }
  }
  void stay_down(int64_t duration_ms) { now_ms_ += duration_ms; }
  int64_t now_ms() const { return now_ms_; }
  uint64_t last_lsn() const { return dates_.size(); }

  // The search begins with summaries of `file_records` records each, as archive files have them.
  history::Cut find_cut(int64_t time_ms, uint64_t file_records = 64) const {
    std::vector<history::DateSpan> spans;
    for (uint64_t lsn = 1; lsn <= last_lsn(); ++lsn) {
      if ((lsn - 1) % file_records == 0) spans.emplace_back();
      spans.back().dates.add(lsn, dates_[lsn - 1]);
    }
    const auto split = [&](const history::DateSpan& span, std::vector<history::DateSpan>& parts) {
      history::EvenSpans even({&time_ms, 1}, parts);
      for (uint64_t lsn = span.dates.first_lsn; lsn <= span.dates.last_lsn; ++lsn)
        even.add(lsn, dates_[lsn - 1]);
      return Result<void>();
    };
    return *history::find_cut_among(spans, time_ms, split);
  }

 private:
  std::vector<int64_t> dates_;
  int64_t now_ms_ = kStartMs;
};

struct Moment {
  int64_t time_ms = 0;
  uint64_t lsn = 0;
};

// Returns a time between two records from a sound clock.
Moment note_moment(DatedLog& log) {
  log.write(1);
  const Moment moment{log.now_ms() - kMinuteMs / 2, log.last_lsn()};
  log.write(1);
  return moment;
}

TEST(Calendar, BriefClockErrorsDoNotChangeThePositionOfATime) {
  test::Random random(test_support::seed_of_run());
  const auto draw = [&](int64_t count) {
    return 1 + static_cast<int64_t>(random.below(static_cast<uint64_t>(count)));
  };
  for (uint64_t run = 0; run < test_support::scaled_count(100); ++run) {
    DatedLog log;
    std::vector<Moment> moments;
    for (int spell = 0; spell < 6; ++spell) {
      log.write(draw(200));
      moments.push_back(note_moment(log));
      const int64_t error_ms = draw(2) == 1 ? kHourMs + draw(5) * kHourMs : draw(400) * kDayMs;
      log.write(draw(50), draw(2) == 1 ? error_ms : -error_ms);
      const auto file_records = static_cast<uint64_t>(draw(300));
      for (const Moment& moment : moments)
        ASSERT_EQ(log.find_cut(moment.time_ms, file_records).lsn, moment.lsn)
            << "run " << run << ", spell " << spell;
    }
  }
}

TEST(Calendar, WithOneWrongClockTheResultIsIndependentOfFileSizes) {
  test::Random random(test_support::seed_of_run());
  const auto draw = [&](uint64_t count) { return static_cast<int64_t>(random.below(count)); };
  for (uint64_t run = 0; run < test_support::scaled_count(300); ++run) {
    DatedLog log;
    const int64_t error_ms = (draw(100) - 50) * kHourMs;
    for (int spell = 0; spell < 8; ++spell) {
      log.stay_down(draw(4) == 0 ? draw(50) * kHourMs : 0);
      log.write(1 + draw(150), draw(2) == 0 ? 0 : error_ms);
    }
    const int64_t time_ms = kStartMs + draw(static_cast<uint64_t>(log.now_ms() - kStartMs));
    const uint64_t lsn = log.find_cut(time_ms, 1).lsn;
    for (const uint64_t file_records : {7U, 100U, 10'000U})
      ASSERT_EQ(log.find_cut(time_ms, file_records).lsn, lsn) << "run " << run;
  }
}

TEST(Calendar, ASlowClockAfterADowntimeEmptiesNoPeriod) {
  DatedLog log;
  log.write(600);
  log.stay_down(2 * kDayMs);
  log.write(600);
  const Moment month_end = note_moment(log);
  log.write(600, -30 * kDayMs);
  EXPECT_EQ(log.find_cut(month_end.time_ms).lsn, month_end.lsn);
}

TEST(Calendar, ASlowRecordWithinADowntimeDoesNotMakeTheRestartLookFast) {
  DatedLog log;
  log.write(600);
  const Moment yesterday{log.now_ms() + kDayMs, log.last_lsn()};
  log.stay_down(2 * kDayMs);
  log.write(1);
  log.write(1, -36 * kHourMs);
  EXPECT_EQ(log.find_cut(yesterday.time_ms).lsn, yesterday.lsn);
}

TEST(Calendar, TimesAreFoundAfterALongPeriodWithAFastClock) {
  DatedLog log;
  log.write(600, 365 * kDayMs);
  log.write(100);
  const Moment moment = note_moment(log);
  log.write(600);
  EXPECT_EQ(log.find_cut(moment.time_ms).lsn, moment.lsn);
}

TEST(Calendar, ACutBeforeAWronglyDatedRecordIsDoubtful) {
  DatedLog log;
  log.write(100);
  const Moment sound = note_moment(log);
  const int64_t before_slow_ms = log.now_ms() - 1;
  log.write(5, -kDayMs);
  log.write(5);
  EXPECT_FALSE(log.find_cut(sound.time_ms).is_doubtful);
  EXPECT_TRUE(log.find_cut(before_slow_ms).is_doubtful);
}

TEST(Calendar, ReportsDamageAroundOneTimeAfterItHasPassedOverItForAnother) {
  std::vector<history::DateSpan> spans(1);
  spans[0].dates.add(1, kStartMs);
  spans[0].dates.add(2, kStartMs + kHourMs);
  const auto split = [](const auto&, auto&) { return Result<void>(Code::damaged); };
  const auto end = history::find_cut_among(spans, kStartMs + kDayMs, split);
  ASSERT_TRUE(end);
  EXPECT_EQ(end->lsn, 2u);
  const auto begin = history::find_cut_among(spans, kStartMs + kMinuteMs, split);
  ASSERT_FALSE(begin);
  EXPECT_EQ(begin.error().code, Code::damaged);
}

}  // namespace
}  // namespace casbook::calendar_test
