// A cluster on a network that drops multicast, to some hosts or to all.
#include <gtest/gtest.h>

#include "sim/support/sim_scene.h"

namespace casbook::test::without_multicast_test {
namespace {

class NetworkWithoutMulticast : public SimScene, public testing::Test {
 protected:
  NetworkWithoutMulticast() : SimScene({.link = {.jitter_ns = 0, .is_multicast_silent = true}}) {}

  // Returns whether all hosts have a few payments sooner than a loss of multicast is noticed.
  bool replicates_at_once() {
    const uint64_t before = last_index(*leader());
    pay(*leader(), 5, 1);
    run_for(30 * kSimMs);
    const uint64_t last = last_index(*leader());
    return last > before &&
           std::ranges::all_of(nodes_, [&](const auto& each) { return last_index(*each) == last; });
  }
  std::vector<uint64_t> deaf_peers() { return leader()->replicator().transport().deaf_peers(); }
};

TEST_F(NetworkWithoutMulticast, ElectsAndCommitsWithoutARepair) {
  ASSERT_NE(leader(), nullptr);
  EXPECT_TRUE(replicates_at_once());
  EXPECT_EQ(deaf_peers().size(), 2u);
  EXPECT_EQ(leader()->repair_bytes(), 0u);
  EXPECT_EQ(violation(), "");
}

TEST_F(NetworkWithoutMulticast, KeepsItsLeaderWhileMulticastComesAndGoesForOneHost) {
  ASSERT_NE(leader(), nullptr);
  const uint64_t term = leader()->replicator().rules().term();
  const uint64_t first = leader()->id();
  for (const bool is_silent : {false, true, false}) {
    network_.link(first, first % 3 + 1).is_multicast_silent = is_silent;
    run_for(2 * kSimSecond);
    ASSERT_EQ(leader(), &node(first));
    EXPECT_EQ(deaf_peers().size(), is_silent ? 2u : 1u);
    EXPECT_TRUE(replicates_at_once());
  }
  EXPECT_EQ(leader()->replicator().rules().term(), term);
  EXPECT_EQ(violation(), "");
}

}  // namespace
}  // namespace casbook::test::without_multicast_test
