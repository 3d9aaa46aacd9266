// A cluster that keeps changing its leader slows down before it has used up the book's terms.
#include <gtest/gtest.h>

#include "sim/support/sim_scene.h"

namespace casbook::test::term_pace_test {
namespace {

using replicate::ElectionRateLimiter;

class FlappingNetwork : public SimScene, public testing::Test {
 protected:
  FlappingNetwork() : SimScene({}) {}

  // Cuts off each leader until there is another. Returns false if that takes too long.
  bool depose_leader(int64_t seconds) {
    const SimNode* const old = leader();
    cut_off({old->id()});
    const bool is_replaced = run_until([&] { return leader() && leader() != old; }, seconds);
    mend();
    run_for(kSimSecond / 10);
    return is_replaced;
  }
};

TEST_F(FlappingNetwork, GetsOneElectionAMinuteAfterABurst) {
  const uint64_t first_term = leader()->replicator().rules().term();
  int64_t elections = 0;
  while (elections < 2 * ElectionRateLimiter::kBurst && leader() && depose_leader(15)) ++elections;
  ASSERT_TRUE(run_until([&] { return leader() != nullptr; }, 130));
  const uint64_t used = leader()->replicator().rules().term() - first_term;
  EXPECT_GE(used, ElectionRateLimiter::kBurst - 1);
  EXPECT_LT(used, ElectionRateLimiter::kBurst + 20);
  EXPECT_TRUE(leader()->replicator().is_pacing_elections());
  EXPECT_EQ(violation(), "");
}

}  // namespace
}  // namespace casbook::test::term_pace_test
