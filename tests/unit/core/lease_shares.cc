// Shared leases and permits.
#include "support/lease_book.h"

namespace casbook::lease_shares_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseShares : public LeaseBook {};

// Each share has its own fencing token, which guards payments until that share is released.
TEST_F(LeaseShares, ReadersShareAndKeepAWriterOut) {
  const Lease one = take("a", kSharedLease), two = take("a", kSharedLease);
  EXPECT_GT(two.token, one.token);
  EXPECT_EQ(book_.lease_holders("a").size(), 2u);
  EXPECT_TRUE(must(book_.lease("a")).shared);
  for (const Lease& share : {one, two}) {
    EXPECT_EQ(try_take("a"), Code::lease_held);
    EXPECT_EQ(pay_under(share), kDone);
    must(session_.release(share));
    EXPECT_EQ(pay_under(share), Code::lease_missing);
  }
  take("a");
  EXPECT_EQ(try_take("a", kSharedLease), Code::lease_held);
}

TEST_F(LeaseShares, PermitsAreCountedAndMustMatchAmongHolders) {
  take("a", 3);
  const Lease middle = take("a", 3);
  EXPECT_EQ(try_take("a", 4), Code::lease_held);
  take("a", 3);
  EXPECT_EQ(try_take("a", 3), Code::lease_held);
  must(session_.release(middle));
  EXPECT_EQ(try_take("a", 3), kDone);
  EXPECT_EQ(try_take("a", 3), Code::lease_held);
  EXPECT_EQ(try_take("b", 0), Code::bad_argument);
  EXPECT_EQ(try_take("b", kSharedLease + 1), Code::bad_argument);
}

// Renewing one share must not extend another.
TEST_F(LeaseShares, EachHasItsOwnDeadlineAndPaysNothingOnceItIsReplaced) {
  const Lease renewed = take("a", 2, 10min), forgotten = take("a", 2, 10min);
  must(session_.renew(renewed, kLong));
  step_boot_clock(11 * 60'000);
  EXPECT_EQ(state_of("a", forgotten), LeaseState::expired);
  const Lease next = take("a", 2);
  EXPECT_NE(pay_under(forgotten), kDone);
  EXPECT_EQ(pay_under(renewed), kDone);
  step_boot_clock(kLong.count());
  const Lease writer = take("a");
  for (const Lease& share : {renewed, next}) EXPECT_NE(pay_under(share), kDone);
  step_boot_clock(kLong.count());
  take("a", 2);
  EXPECT_NE(pay_under(writer), kDone);
}

TEST_F(LeaseShares, SharesOfADetachedProcessAreFreed) {
  {
    Book gone = small_.attach();
    Session session = must(gone.open_session());
    for (int i = 0; i < 2; ++i) must(session.try_acquire("a", {.ttl = kLong, .permits = 2}));
    EXPECT_EQ(try_take("a", 2), Code::lease_held);
  }
  EXPECT_EQ(try_take("a"), kDone);
}

// An owner that asks for its own lease in the other mode must get an error rather than wait.
TEST_F(LeaseShares, AnOwnerCanRetryAndReenterAndADeadlockIsReported) {
  const AcquireOptions share{.ttl = kLong, .owner_id = 7, .operation_id = 1, .permits = 2};
  const Lease lease = must(session_.try_acquire("a", share)).lease;
  EXPECT_TRUE(must(session_.try_acquire("a", share)).replayed);
  const Grant again = must(session_.try_acquire("a", {.owner_id = 7, .permits = 2}));
  EXPECT_EQ(again.lease, lease);
  EXPECT_EQ(again.count, 2u);
  EXPECT_EQ(code_of(session_.wait_acquire("a", {.owner_id = 7}, kPatient)), Code::lease_deadlock);
  must(session_.try_acquire("b", {.ttl = kLong, .owner_id = 7}));
  EXPECT_EQ(code_of(session_.wait_acquire("b", share, kPatient)), Code::lease_deadlock);
}

// New readers must not starve a writer that is already waiting.
TEST_F(LeaseShares, AWaitingWriterIsNotPassedAndTheReadersBehindItEnterTogether) {
  const Lease reader = take("a", kSharedLease);
  Waiting writer = queue("a");
  EXPECT_EQ(try_take("a", kSharedLease), Code::lease_held);
  Waiting one = queue("a", {.permits = kSharedLease}), two = queue("a", {.permits = kSharedLease});
  must(session_.release(reader));
  must(session_.release(granted(writer)));
  EXPECT_EQ(pay_under(granted(two)), kDone);
  EXPECT_EQ(pay_under(granted(one)), kDone);
}

// A downgrade admits the reader at the head of the line, and invalidates the exclusive token.
TEST_F(LeaseShares, ADowngradeLetsNoWaitingWriterIn) {
  const Lease exclusive = take("a");
  Waiting reader = queue("a", {.permits = kSharedLease}), writer = queue("a");
  const Lease share = must(session_.downgrade(exclusive)).lease;
  must(session_.release(granted(reader)));
  EXPECT_NE(pay_under(exclusive), kDone);
  EXPECT_EQ(pay_under(share), kDone);
  EXPECT_GT(must(session_.renew(share, 2 * kLong)).remaining, kLong);
  EXPECT_EQ(code_of(session_.downgrade(share)), Code::bad_argument);
  const Position released = must(session_.release(share)).position;
  EXPECT_GT(granted(writer).token, released);
}

// A lower number of permits applies only to later acquisitions.
TEST_F(LeaseShares, RaisingPermitsWakesWaitersAndLoweringEvictsNone) {
  EXPECT_EQ(code_of(session_.set_permits("a", 3)), Code::lease_missing);
  const Lease one = take("a", 2), two = take("a", 2);
  Waiting third = queue("a", {.permits = 2});
  must(session_.set_permits("a", 3));
  must(session_.release(granted(third)));
  must(session_.set_permits("a", 1));
  EXPECT_EQ(pay_under(two), kDone);
  must(session_.release(one));
  EXPECT_EQ(try_take("a", 2), Code::lease_held);
}

// Shares that are never released must not occupy the table of leases forever.
TEST_F(LeaseShares, ExpiredOnesMakeRoomInAFullTable) {
  size_t shares = 0;
  while (try_take("a", kSharedLease) == kDone) ++shares;
  EXPECT_EQ(try_take("b"), Code::book_full);
  step_boot_clock(kLong.count());
  for (size_t i = 0; i <= shares; ++i) EXPECT_EQ(try_take("b" + std::to_string(i)), kDone);
}

}  // namespace
}  // namespace casbook::lease_shares_test
