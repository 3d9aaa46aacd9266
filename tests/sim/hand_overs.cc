// Planned changes of leader: the arena, the deadlines of leases, and the preferred node.
#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "sim/support/sim_scene.h"

namespace casbook::test::hand_overs_test {
namespace {

using namespace std::chrono_literals;

class HandOver : public SimScene, public testing::Test {
 protected:
  explicit HandOver(uint64_t preferred_leader = 0)
      : SimScene({.preferred_leader = preferred_leader}) {
    run_for(kSimSecond);
  }
  void TearDown() override { EXPECT_EQ(violation(), ""); }

  SimNode& next_after(const SimNode& host) { return node(host.id() % count() + 1); }
  void begin_transfer(const SimNode& heir) {
    ASSERT_TRUE(leader()->ask({.id = heir.id(), .until_ns = events_.now() + 5 * kSimSecond}));
  }
  void transfer(const SimNode& heir) {
    begin_transfer(heir);
    ASSERT_TRUE(run_until([&] { return leader() == &heir; }, 5));
    run_for(100 * kSimMs);
  }
  Result<Grant> acquire() {
    leader()->enter();
    auto session = BookAccess::wrap(leader()->book().core()).open_session(Level::memory);
    return session->try_acquire("abandoned", {.ttl = 10s, .detached = true});
  }
};

TEST_F(HandOver, KeepsEveryArena) {
  std::vector<std::shared_ptr<api::Core>> arenas;
  arenas.reserve(nodes_.size());
  for (const auto& host : nodes_) arenas.push_back(host->book().core());
  for (int round = 0; round < 7; ++round) {
    pay(*leader(), 1, 100, 0);
    ASSERT_NO_FATAL_FAILURE(transfer(next_after(*leader())));
  }
  run_for(kSimSecond);
  for (const auto& arena : arenas) EXPECT_FALSE(arena->has_retired());
  for (const auto& host : nodes_) EXPECT_TRUE(host->has_all_applied()) << host->describe();
}

TEST_F(HandOver, FormerLeaderFollowsOnlyAfterSyncingTheSeal) {
  SimNode& former = *leader();
  const auto arena = former.book().core();
  former.disk_ns = kSimSecond;
  transfer(next_after(former));
  EXPECT_EQ(former.replicator().standing(), replicate::Standing::sealed);
  EXPECT_TRUE(run_until([&] { return former.has_all_applied(); }, 20));
  EXPECT_FALSE(arena->has_retired());
}

TEST_F(HandOver, ToASuccessorThatDiesReopensTheBookInTheNextTerm) {
  SimNode& former = *leader();
  const auto arena = former.book().core();
  const uint64_t term = former.replicator().rules().term();
  begin_transfer(next_after(former));
  ASSERT_TRUE(run_until([&] { return api::role_of(*arena) == arena::ReplicaRole::sealed; }, 1));
  next_after(former).kill();
  EXPECT_TRUE(run_until([&] { return static_cast<bool>(api::check_leading(*arena)); }, 5));
  EXPECT_EQ(former.replicator().rules().term(), term + 1);
}

// The hosts' clocks are 1000 s apart.
TEST_F(HandOver, EndsAnAbandonedLockOnTime) {
  const int64_t deadline_ns = events_.now() + 10 * kSimSecond;
  ASSERT_TRUE(acquire());
  for (int round = 0; round < 4; ++round) {
    run_for(2 * kSimSecond);
    ASSERT_NO_FATAL_FAILURE(transfer(next_after(*leader())));
  }
  run_for(deadline_ns - 10 * kSimMs - events_.now());
  EXPECT_FALSE(acquire());
  run_for(50 * kSimMs);
  EXPECT_TRUE(acquire());
}

TEST_F(HandOver, DoesNotShortenALeaseAtALaterFailover) {
  transfer(next_after(*leader()));
  ASSERT_TRUE(acquire());
  run_for(5 * kSimSecond);
  leader()->kill();
  ASSERT_TRUE(run_until([&] { return leader() != nullptr; }, 5));
  run_for(9 * kSimSecond);
  EXPECT_FALSE(acquire());
  run_for(2 * kSimSecond);
  EXPECT_TRUE(acquire());
}

class PreferredNode : public HandOver {
 protected:
  PreferredNode() : HandOver(1) { transfer(node(2)); }
  bool takes_the_lead() {
    return run_until([&] { return node(1).is_leading(); }, 15);
  }
};

TEST_F(PreferredNode, WaitsWhileItWouldCutOffAHost) {
  network_.cut(1, 3);
  EXPECT_FALSE(takes_the_lead());
  mend();
  network_.cut(3, 1);
  EXPECT_FALSE(takes_the_lead());
  mend();
  EXPECT_TRUE(takes_the_lead());
}

TEST_F(PreferredNode, DoesNotWaitForADeadHost) {
  node(3).kill();
  EXPECT_TRUE(takes_the_lead());
}

}  // namespace
}  // namespace casbook::test::hand_overs_test
