// Followers that cannot keep up: first the leader slows down, then they are left out.
#include <gtest/gtest.h>

#include "node/laggards.h"
#include "support/copied_log.h"
#include "support/faulty_storage.h"

namespace casbook::replicate::replicate_laggards_test {
namespace {

constexpr int64_t kMs = 1'000'000;
constexpr double kMb = 1e6;
constexpr LagLimits kLimits{.soft_bytes = 100, .hard_bytes = 1000};

struct Race {
  double leader_mb = 0;  // What the leader took in one second.
  uint64_t lag = 0;
};

// Runs for one second. The leader has an entry of 10 kB every 100 us, which is 100 MB a second.
Race race(uint64_t lag, double follower_mb_per_second) {
  constexpr int64_t kStep = 100'000;
  constexpr uint64_t kEntryBytes = 10'000;
  const auto step_bytes = static_cast<uint64_t>(follower_mb_per_second * 100);
  Laggards laggards(LagLimits{});
  Race result{.lag = lag};
  for (int64_t now = 1000 * kMs; now < 2000 * kMs; now += kStep) {
    result.lag -= std::min(result.lag, step_bytes);
    laggards.note_unreceived(2, result.lag, now);
    laggards.note_unapplied(2, result.lag, now);
    if (laggards.find_end_of_pause(now)) continue;
    laggards.note_entry(kEntryBytes, now);
    result.lag += kEntryBytes;
    result.leader_mb += kEntryBytes / kMb;
  }
  return result;
}

TEST(Laggards, AreLeftOutBeyondTheHardLimitOnly) {
  Laggards laggards(kLimits);
  const auto is_out = [&](uint64_t bytes) {
    laggards.note_unreceived(2, bytes, 1000 * kMs);
    return laggards.is_out(2);
  };
  EXPECT_FALSE(laggards.is_out(2)) << "not heard of yet";
  EXPECT_FALSE(is_out(100));
  EXPECT_FALSE(is_out(1000));
  EXPECT_TRUE(is_out(1001));
  EXPECT_FALSE(is_out(1000)) << "what was paid while it was copied comes by the log";
}

// Else it would be offered a second copy at once, by what was known of it before the first.
TEST(Laggards, ThatBeginAnewHaveAMomentToSayWhatTheyHave) {
  Laggards laggards(kLimits);
  const int64_t now = 1000 * kMs, later = now + 1000 * kMs;
  laggards.note_unreceived(2, 1001, now);
  ASSERT_TRUE(laggards.is_out(2));
  const auto is_out = [&](uint64_t bytes, int64_t at) {
    laggards.note_unreceived(2, bytes, at);
    return laggards.is_out(2);
  };
  laggards.began_anew(2, now);
  EXPECT_FALSE(is_out(5000, now));
  EXPECT_FALSE(is_out(4000, later - 1)) << "it comes nearer";
  EXPECT_FALSE(is_out(4000, later));
  EXPECT_FALSE(is_out(4500, later + 999 * kMs - 1));
  EXPECT_TRUE(is_out(4500, later + 1000 * kMs)) << "and no more";
  EXPECT_TRUE(is_out(3000, later + 1001 * kMs)) << "that is as any other's";
}

TEST(Laggards, ApplyTwiceWhatTheLeaderTakes) {
  const Race result = race(100'000'000, 80);
  EXPECT_NEAR(result.leader_mb, 40, 1);
  EXPECT_NEAR(static_cast<double>(result.lag) / kMb, 60, 1);
}

TEST(Laggards, AreWaitedForUntilTheyHaveNearlyCaughtUp) {
  // The lag falls by 50 MB a second, and then stays, because both run at the same rate.
  const Race result = race(21'000'000, 100);
  EXPECT_LT(result.lag, 1'100'000u);
  EXPECT_NEAR(result.leader_mb, 80, 1);
}

TEST(Laggards, ThatAreSlowLeaveTheLeaderItsLeastRate) {
  EXPECT_NEAR(race(100'000'000, 1).leader_mb, 20, 1);
}

TEST(Laggards, SlowNobodyDownWhenInStepOrStalledOrOut) {
  EXPECT_NEAR(race(15'000'000, 100).leader_mb, 100, 0.01);
  EXPECT_NEAR(race(100'000'000, 0).leader_mb, 100, 0.01);
  EXPECT_NEAR(race(300'000'000, 80).leader_mb, 100, 0.01);
}

TEST(Laggards, AreSoManyBytesBehind) {
  test::FaultyStorage storage(1);
  test_support::CopiedLog log(storage, 7);
  test_support::must(log.open());
  log.append(30, 2);
  test_support::must(log.drive());
  const auto bytes = [&](uint64_t from) {
    uint64_t sum = 0;
    for (uint64_t index = from + 1; index <= log.log().last_index(); ++index)
      sum += log.log().entry(index)->body.size();
    return sum;
  };
  for (const uint64_t index : {0u, 1u, 10u, 30u, 31u})
    EXPECT_EQ(log.log().bytes_behind(index), bytes(index)) << index;
  EXPECT_EQ(log.log().bytes_behind(99), 0u);
  log.log().used(20);
  ASSERT_TRUE(log.log().compact(20));
  EXPECT_EQ(log.log().bytes_behind(25), bytes(25));
  EXPECT_EQ(log.log().bytes_behind(3), bytes(20));
  log.replace(26, 2, 3);
  EXPECT_EQ(log.log().bytes_behind(22), bytes(22));
}

}  // namespace
}  // namespace casbook::replicate::replicate_laggards_test
