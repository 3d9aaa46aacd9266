// The growth that is read from an archive's files, and the warning that follows from it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "journal/directory_storage.h"
#include "maintenance/host/troubles.h"
#include "maintenance/upkeep/disk_forecast.h"
#include "support/scratch_directory.h"

namespace casbook::daemon::daemon_disk_forecast_test {
namespace {

using std::chrono::days;
using History = std::vector<DatedBytes>;

constexpr int64_t kHourMs = 3'600'000, kDayMs = 24 * kHourMs, kNowMs = 20'000 * kDayMs;

// Returns a file for each hour until now.
History grow_steadily(int64_t hours, uint64_t bytes_per_second) {
  History files;
  for (int64_t begin_ms = kNowMs - hours * kHourMs; begin_ms < kNowMs; begin_ms += kHourMs)
    files.push_back({begin_ms, begin_ms + kHourMs - 1, bytes_per_second * 3600});
  return files;
}

TEST(DiskGrowth, IsUnknownOnTheFirstDay) {
  EXPECT_EQ(estimate_growth({}, kNowMs), 0);
  EXPECT_EQ(estimate_growth(grow_steadily(23, 1000), kNowMs), 0);
}

TEST(DiskGrowth, IsTheSteadyRateHoweverTheFilesAreMerged) {
  for (const int64_t hours : {24, 100, 24 * 400}) {
    EXPECT_NEAR(estimate_growth(grow_steadily(hours, 1000), kNowMs), 1000, 1) << hours;
    const History merged{{kNowMs - hours * kHourMs, kNowMs - 1, uint64_t(hours) * 3'600'000}};
    EXPECT_NEAR(estimate_growth(merged, kNowMs), 1000, 1) << hours;
  }
}

TEST(DiskGrowth, IgnoresABurstWheneverItWas) {
  for (int64_t begin_ms = kNowMs - 30 * kDayMs; begin_ms < kNowMs; begin_ms += kHourMs / 2) {
    History files = grow_steadily(24 * 30, 1000);
    files.push_back({begin_ms, begin_ms + kHourMs, uint64_t{1} << 40});
    ASSERT_NEAR(estimate_growth(files, kNowMs), 1000, 1) << kNowMs - begin_ms;
  }
}

TEST(DiskGrowth, CountsBatchesThatRecur) {
  for (const int64_t period_days : {1, 7}) {
    History files;
    for (int64_t day = 1; day <= 60; day += period_days) {
      const int64_t begin_ms = kNowMs - day * kDayMs + kHourMs;
      files.push_back({begin_ms, begin_ms + 60'000, uint64_t(period_days) * 86'400'000});
    }
    EXPECT_NEAR(estimate_growth(files, kNowMs), 1000, 130) << period_days;
  }
}

TEST(DiskGrowth, FollowsARiseWithinADayAndOutlastsAWeekend) {
  History risen = grow_steadily(24 * 30, 1000);
  for (const DatedBytes& more : grow_steadily(24, 9000)) risen.push_back(more);
  EXPECT_NEAR(estimate_growth(risen, kNowMs), 10'000, 10);
  EXPECT_GT(estimate_growth(grow_steadily(24 * 30, 1000), kNowMs + 2 * kDayMs), 900);
}

TEST(DiskGrowth, IgnoresDatesInTheFuture) {
  History files = grow_steadily(48, 1000);
  files.push_back({kNowMs + kDayMs, INT64_MAX, uint64_t{1} << 40});
  EXPECT_NEAR(estimate_growth(files, kNowMs), 1000, 1);
}

TEST(DiskForecasts, AddUpTheFoldersOfOneDisk) {
  const test_support::ScratchDirectory directory;
  const std::string& path = directory.path();
  const auto free_bytes = journal::DirectoryStorage::at(path).find_free_bytes();
  ASSERT_GT(free_bytes, 0u);
  const double fills_in_40_days = static_cast<double>(*free_bytes) / (40 * 86'400);
  std::vector<GrowingFolder> folders{{path, 0}, {path + "/missing", 1e18}};
  EXPECT_EQ(forecast_disks(folders).full_in, kForecastMax);
  folders.insert(folders.end(), 4, {path, fills_in_40_days});
  const DiskForecast forecast = forecast_disks(folders);
  EXPECT_EQ(forecast.path, path);
  // Other tests change the free space meanwhile.
  EXPECT_GT(forecast.full_in, days(3));
  EXPECT_LT(forecast.full_in, days(30));
}

TEST(DiskForecasts, WarnFrom30DaysUntilThereIsRoomFor35) {
  const auto warns = [](int left) {
    publish_disk_forecast({"/srv/till/archive", days(left)});
    EXPECT_EQ(read_published_disk_forecast(), days(left));
    return std::ranges::contains(standing_troubles(), "disk_filling", &Trouble::name);
  };
  EXPECT_FALSE(warns(30));
  ASSERT_TRUE(warns(29));
  EXPECT_EQ(standing_troubles().back().severity, Severity::warn);
  EXPECT_THAT(standing_troubles().back().text, testing::HasSubstr("/srv/till/archive"));
  EXPECT_TRUE(warns(34));
  EXPECT_FALSE(warns(35));
  publish_disk_forecast({});
}

}  // namespace
}  // namespace casbook::daemon::daemon_disk_forecast_test
