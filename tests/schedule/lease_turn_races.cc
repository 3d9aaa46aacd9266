// Races of waiters without a session, and of acquisitions whose caller has given up.
#include "base/error.h"
#include "support/kept_waiters.h"
#include "support/lease_book.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::lease_turn_races_test {
namespace {

using namespace test_support;

class LeaseTurnRaces : public LeaseBook {
 protected:
  using Work = std::function<void()>;

  // Tries each access of either work as the first switch, with random switches after it. `judge`
  // runs when both have ended.
  void explore(const Work& prepare, const Work& one, const Work& other, const Work& judge) {
    base::tuning.spins_before_helping = 0;
    test::Random random(seed_of_run());
    for (const int first : {0, 1}) {
      bool has_more = true;
      for (uint64_t accesses = 0; has_more && !HasFailure(); ++accesses) {
        SCOPED_TRACE("work " + std::to_string(first) + ", access " + std::to_string(accesses));
        prepare();
        test::Schedule schedule;
        test::Process* const processes[] = {&schedule.spawn(0, one), &schedule.spawn(1, other)};
        const auto run = [&](uint64_t index, uint64_t count) {
          for (; count > 0 && processes[index]->can_run(); --count)
            schedule.step(*processes[index]);
        };
        run(first, accesses);
        has_more = processes[first]->can_run();
        for (uint64_t switches = random.below(4); switches > 0; --switches)
          run(random.below(2), random.below(100));
        for (const int index : {1 - first, first})
          EXPECT_TRUE(!processes[index]->can_run() || schedule.finish(*processes[index]));
        EXPECT_EQ(schedule.failure(), "");
        judge();
      }
    }
  }

  // The keeper has had no sweep, so only a wake-up can have told it.
  void expect_turn(KeptWaiters& keeper) {
    if (ended_.empty() && keeper.is_woken()) ended_ = keeper.advance();
    ASSERT_EQ(std::exchange(ended_, {}), std::vector<uint64_t>{1});
    held_ = must(keeper.use_turn("a", arrival_)).lease;
  }

  Lease held_ = take("a");
  KeptWaiters keeper_{book_};
  lease::Arrival arrival_ = 0;
  std::vector<uint64_t> ended_;
};

TEST_F(LeaseTurnRaces, AWaiterThatJoinsMissesNoRelease) {
  const auto join = [&] {
    arrival_ = keeper_.queues.join(1, {"a"});
    ended_ = keeper_.advance();
  };
  explore([] {}, join, [&] { must(session_.release(held_)); }, [&] { expect_turn(keeper_); });
}

TEST_F(LeaseTurnRaces, AWaiterThatLeavesPassesTheReleaseOn) {
  KeptWaiters leaving(book_);
  const auto line_up = [&] {
    leaving.queues.join(1, {"a"});
    arrival_ = keeper_.queues.join(1, {"a"});
    EXPECT_TRUE(keeper_.advance().empty());
  };
  explore(
      line_up, [&] { leaving.queues.leave(1); }, [&] { must(session_.release(held_)); },
      [&] { expect_turn(keeper_); });
}

TEST_F(LeaseTurnRaces, ANewcomerNeverSlipsBetweenTwoWaitersOfOneKeeper) {
  const auto line_up = [&] {
    keeper_.queues.join(2, {"a"});
    arrival_ = keeper_.queues.join(1, {"a"});
    must(session_.release(held_));
  };
  const auto leave = [&] {
    keeper_.queues.leave(2);
    ended_ = keeper_.advance();
  };
  explore(
      line_up, leave, [&] { EXPECT_EQ(try_take("a"), Code::lease_held); },
      [&] { expect_turn(keeper_); });
}

TEST_F(LeaseTurnRaces, AnAbandonedAcquisitionLeavesNoHolder) {
  Session late = must(book_.open_session());
  Position stamp;
  const auto acquire = [&] {
    const auto scope = api::stamp_session(late, {stamp});
    const auto grant = late.try_acquire("b", {.ttl = kLong, .owner_id = 5, .detached = true});
    EXPECT_TRUE(grant || grant.error().reason == base::Reason::stale_stamp);
  };
  explore([&] { stamp = book_.position(); }, acquire,
          [&] { must(api::abandon_acquisition(session_, "b", 5)); },
          [&] { EXPECT_EQ(code_of(book_.lease("b")), Code::lease_missing); });
}

}  // namespace
}  // namespace casbook::lease_turn_races_test
