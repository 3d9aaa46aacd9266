// A leader whose disk hangs transfers leadership, but only if the other hosts' disks do better.
#include <gtest/gtest.h>

#include "sim/support/sim_scene.h"

namespace casbook::test::hung_disk_test {
namespace {

class HungDisk : public SimScene, public testing::Test {
 protected:
  HungDisk() : SimScene({}) { run_for(kSimSecond); }

  static constexpr int64_t kHungNs = 60 * kSimSecond;
};

TEST_F(HungDisk, OnTheLeaderCausesALeaderChange) {
  SimNode* const hung = leader();
  hung->disk_ns = kHungNs;
  pay(*hung, 1, 1);
  run_for(4 * kSimSecond);
  EXPECT_EQ(leader(), hung);
  EXPECT_TRUE(run_until([&] { return leader() && leader() != hung; }, 3));
  EXPECT_EQ(violation(), "");
}

TEST_F(HungDisk, OfAllHostsCausesNoElection) {
  SimNode* const hung = leader();
  for (const auto& each : nodes_) each->disk_ns = kHungNs;
  pay(*hung, 1, 1);
  const auto is_handing_over = [&] {
    return leader() != hung || hung->replicator().rules().is_transferring();
  };
  EXPECT_FALSE(run_until(is_handing_over, 10));
  EXPECT_EQ(violation(), "");
}

}  // namespace
}  // namespace casbook::test::hung_disk_test
