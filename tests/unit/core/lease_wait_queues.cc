// Waiters without a session of their own: their order, their turns, and keepers that fail.
#include <gmock/gmock.h>

#include "support/kept_waiters.h"
#include "support/lease_book.h"

namespace casbook::lease_wait_queues_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::IsEmpty;

class LeaseWaitQueues : public LeaseBook {
 protected:
  // Lets time run at its real rate, until the keeper has ended some waits.
  static std::vector<uint64_t> await_ended(KeptWaiters& keeper) {
    std::vector<uint64_t> ids;
    EXPECT_TRUE(await([&] { return !(ids = keeper.advance()).empty(); }));
    return ids;
  }
  Child keep_in_process() {
    Child child([&] {
      Book book = small_.attach();
      KeptWaiters keeper(book);
      keeper.queues.join(1, {"a"});
      raise(SIGSTOP);
    });
    EXPECT_TRUE(child.await_stopped());
    return child;
  }

  Lease held_ = take("a");
  KeptWaiters one_{book_};
  KeptWaiters other_{book_};
};

TEST_F(LeaseWaitQueues, ShareOneOrderWithSessionsAndWithEachOther) {
  const lease::Arrival first = one_.queues.join(1, {"a"});
  Waiting second = queue("a");
  const lease::Arrival third = other_.queues.join(3, {"a"});
  const lease::Arrival fourth = one_.queues.join(4, {"a"});
  EXPECT_EQ(must(book_.lease("a")).waiters, 4u);
  EXPECT_THAT(one_.advance(), IsEmpty());
  EXPECT_THAT(other_.advance(), IsEmpty());

  must(session_.release(held_));
  EXPECT_FALSE(other_.is_woken());
  EXPECT_THAT(one_.advance(), ElementsAre(1));
  EXPECT_EQ(try_take("a"), Code::lease_held);
  must(session_.release(must(one_.use_turn("a", first)).lease));
  EXPECT_THAT(one_.advance(), IsEmpty());
  must(session_.release(granted(second)));
  EXPECT_THAT(one_.advance(), IsEmpty());
  EXPECT_THAT(other_.advance(), ElementsAre(3));
  must(session_.release(must(other_.use_turn("a", third)).lease));
  EXPECT_THAT(one_.advance(), ElementsAre(4));
  must(one_.use_turn("a", fourth));
  EXPECT_EQ(waiters(), 0u);
}

TEST_F(LeaseWaitQueues, GiveUpTheirPlacesAtOnce) {
  one_.queues.join(1, {"a"});
  const lease::Arrival second = one_.queues.join(2, {"a"});
  std::optional<KeptWaiters> closing(book_);
  closing->queues.join(3, {"a"});
  Waiting last = queue("a");
  must(session_.release(held_));
  one_.queues.leave(1);
  EXPECT_THAT(one_.advance(), ElementsAre(2));
  one_.queues.end_turn("a", second);
  EXPECT_THAT(closing->advance(), ElementsAre(3));
  closing->queues.leave(3);
  closing.reset();
  granted(last);
}

TEST_F(LeaseWaitQueues, ReturnToTheirPlaceButCannotReserveALaterOne) {
  const lease::Arrival early = one_.queues.join(1, {"a"});
  one_.queues.leave(1);
  const lease::Arrival ahead = other_.queues.join(2, {"a", lease::kArrivalMax});
  EXPECT_LT(ahead, other_.queues.join(3, {"a"}));
  EXPECT_EQ(one_.queues.join(4, {"a", early}), early);
  must(session_.release(held_));
  EXPECT_THAT(other_.advance(), IsEmpty());
  EXPECT_THAT(one_.advance(), ElementsAre(4));
}

// Most of them find no room in the pool, which must cost neither their order nor their count.
TEST_F(LeaseWaitQueues, KeepTheOrderOfThousands) {
  constexpr uint64_t kCount = 3000;
  const auto keeper_of = [&](uint64_t id) -> KeptWaiters& { return id % 7 < 3 ? one_ : other_; };
  std::vector<lease::Arrival> arrivals;
  arrivals.reserve(kCount);
  for (uint64_t id = 0; id < kCount; ++id) arrivals.push_back(keeper_of(id).queues.join(id, {"a"}));
  EXPECT_EQ(must(book_.lease("a")).waiters, kCount);
  for (uint64_t id = 0; id < kCount; ++id) {
    must(session_.release(held_));
    std::vector<uint64_t> ended = one_.advance();
    std::ranges::copy(other_.advance(), std::back_inserter(ended));
    ASSERT_THAT(ended, ElementsAre(id));
    held_ = must(keeper_of(id).use_turn("a", arrivals[id])).lease;
  }
}

TEST_F(LeaseWaitQueues, AreServedWhenThePoolIsFull) {
  for (uint64_t id = 0; id < 4000; ++id) one_.queues.join(id, {"line " + std::to_string(id)});
  other_.queues.join(1, {"a"});
  ASSERT_EQ(must(book_.lease("a")).waiters, 0u) << "the pool is not full";
  std::optional<KeptWaiters> late(book_);
  lease::line_time_factor = 1;
  late->queues.join(2, {"a"});
  EXPECT_THAT(late->advance(), IsEmpty());
  other_.queues.leave(1);
  must(session_.release(held_));
  EXPECT_THAT(await_ended(*late), ElementsAre(2));
}

TEST_F(LeaseWaitQueues, OfADeadProcessAreSkippedByTheRelease) {
  keep_in_process();
  one_.queues.join(1, {"a"});
  EXPECT_THAT(one_.advance(), IsEmpty());
  must(session_.release(held_));
  EXPECT_THAT(one_.advance(), ElementsAre(1));
}

TEST_F(LeaseWaitQueues, OfAStoppedProcessArePassedOver) {
  lease::line_time_factor = 1;
  const Child stopped = keep_in_process();
  one_.queues.join(1, {"a"});
  must(session_.release(held_));
  EXPECT_THAT(await_ended(one_), ElementsAre(1));
}

TEST_F(LeaseWaitQueues, AnUnusedTurnEndsTheWaitsOfTheWholeParty) {
  lease::line_time_factor = 1;
  take("b");
  one_.queues.join(1, {.name = "a", .party = 7});
  one_.queues.join(2, {.name = "a", .party = 7});
  one_.queues.join(3, {.name = "b", .party = 7});
  one_.queues.join(4, {.name = "a", .party = 8});
  must(session_.release(held_));
  const int64_t began_ns = monotonic_ns();
  EXPECT_THAT(await_ended(one_), ElementsAre(1));
  EXPECT_THAT(await_ended(one_), ElementsAre(2, 3, 4));
  EXPECT_GE(monotonic_ns() - began_ns, lease::kTurnNs);
}

TEST_F(LeaseWaitQueues, TwoMissedTurnsEndAllWaitsOfThatHost) {
  lease::line_time_factor = 1;
  for (uint64_t id = 1; id <= 4; ++id) one_.queues.join(id, {.name = "a", .party = id, .host = 1});
  one_.queues.join(5, {.name = "a", .party = 5, .host = 2});
  must(session_.release(held_));
  EXPECT_THAT(await_ended(one_), ElementsAre(1));
  EXPECT_THAT(await_ended(one_), ElementsAre(2));
  EXPECT_THAT(await_ended(one_), ElementsAre(3, 4, 5));
}

TEST_F(LeaseWaitQueues, NoticeAnExpiry) {
  lease::line_time_factor = 1;
  one_.queues.join(1, {"a"});
  EXPECT_THAT(one_.advance(), IsEmpty());
  step_boot_clock(kLong.count());
  EXPECT_THAT(await_ended(one_), ElementsAre(1));
}

}  // namespace
}  // namespace casbook::lease_wait_queues_test
