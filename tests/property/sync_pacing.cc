// The pacing of syncs on a model of the disk and the callers, in virtual time.
#include <algorithm>
#include <cmath>
#include <queue>
#include <vector>

#include <gtest/gtest.h>

#include "journal/sync_pacer.h"
#include "support/random.h"
#include "support/run_settings.h"

namespace casbook::sync_pacing_test {
namespace {

struct Served {
  double records = 0;
  double syncs = 0;
  double pauses = 0;
  int64_t pause_ns_max = 0;
};

struct Load {
  // Each of these callers waits for its answer, and then thinks for a random time of this mean.
  uint64_t callers = 0;
  double think_ns = 0;
  // Without callers, records arrive at this mean rate whatever the answers do.
  double records_per_second = 0;
  int64_t sync_ns = 150'000;
};

uint64_t find_seed() {
  static const uint64_t seed = test_support::seed_of_run();
  return seed;
}

class Disk {
 public:
  explicit Disk(bool is_paced) : is_paced_(is_paced) {}

  Served serve(const Load& load, int64_t duration_ns = 10'000'000'000) {
    Served served;
    std::priority_queue<int64_t, std::vector<int64_t>, std::greater<>> arrivals;
    for (uint64_t i = 0; i < std::max<uint64_t>(load.callers, 1); ++i) arrivals.push(now_ns_);
    for (const int64_t end_ns = now_ns_ + duration_ns; now_ns_ < end_ns; ++served.syncs) {
      now_ns_ = std::max(now_ns_, arrivals.top());
      const int64_t pause_ns = is_paced_ ? std::max<int64_t>(pacer_.due_ns() - now_ns_, 0) : 0;
      served.pauses += pause_ns != 0;
      served.pause_ns_max = std::max(served.pause_ns_max, pause_ns);
      now_ns_ += pause_ns;
      uint64_t records = 0;
      for (; arrivals.top() <= now_ns_; ++records) {
        const int64_t next_ns = load.callers != 0
                                    ? now_ns_ + load.sync_ns + draw_ns(load.think_ns)
                                    : arrivals.top() + draw_ns(1e9 / load.records_per_second);
        arrivals.pop();
        arrivals.push(next_ns);
      }
      pacer_.note_sync(now_ns_, records);
      served.records += static_cast<double>(records);
      now_ns_ += load.sync_ns;
    }
    return served;
  }

 private:
  int64_t draw_ns(double mean_ns) {
    constexpr uint64_t kSteps = 1 << 20;
    return std::lround(-mean_ns *
                       std::log(static_cast<double>(1 + random_.below(kSteps)) / kSteps));
  }

  const bool is_paced_;
  test::Random random_{find_seed()};
  journal::SyncPacer pacer_;
  int64_t now_ns_ = 1'000'000'000;
};

TEST(SyncPacing, HalvesTheSyncsOfASteadyLoad) {
  for (const double rate : {20'000, 100'000}) {
    const Load load{.records_per_second = rate};
    const Served paced = Disk(true).serve(load);
    EXPECT_LT(paced.syncs, Disk(false).serve(load).syncs / 2) << rate;
    EXPECT_LE(paced.pause_ns_max, 500'000 - load.sync_ns) << rate;
  }
}

TEST(SyncPacing, NeverPausesForALoneCallerALightLoadOrASlowDisk) {
  for (const Load& load :
       {Load{.callers = 1, .think_ns = 10'000, .sync_ns = 20'000}, Load{.records_per_second = 5000},
        Load{.records_per_second = 20'000, .sync_ns = 450'000}})
    EXPECT_EQ(Disk(true).serve(load).pauses, 0) << load.sync_ns;
}

TEST(SyncPacing, GivesUpAtOnceForBlockingCallers) {
  for (const uint64_t callers : {2, 4, 16, 64}) {
    for (const double think_ns : {10'000, 300'000}) {
      const Load load{.callers = callers, .think_ns = think_ns};
      EXPECT_GT(Disk(true).serve(load).records, 0.99 * Disk(false).serve(load).records)
          << callers << " callers that think for " << think_ns << " ns";
    }
  }
}

TEST(SyncPacing, FollowsAChangeOfTheLoad) {
  Disk disk(true);
  const Load steady{.records_per_second = 50'000};
  EXPECT_GT(disk.serve(steady, 200'000'000).pauses, 100);
  EXPECT_LT(disk.serve({.callers = 1, .think_ns = 10'000}).pauses, 10);
  disk.serve({.callers = 8, .think_ns = 10'000});
  EXPECT_GT(disk.serve(steady, 3'000'000'000).pauses, 2000);
}

}  // namespace
}  // namespace casbook::sync_pacing_test
