// Holds, refunds and lists in the copies of a book: a follower's, and one of another size.
#include <gmock/gmock.h>

#include "daemon/serving/resize_request.h"
#include "support/ledger_day.h"
#include "support/replica_arena.h"

namespace casbook::ledger_copies_test {
namespace {

using namespace test_support;

TEST(LedgerCopies, OfAFollowerAreEqualByteForByte) {
  for (const uint32_t slow : {0, 1}) {
    SmallBook leader(ledger_options());
    base::tuning.begin_slow = slow;
    LedgerDay(leader.book).send();
    const ReplicaArena source(leader.directory.path(), "book");
    const FollowerBook follower(source.mapping());
    const ReplicaArena replica = follower.open();
    must(replica->apply(must(source->take(1, 1 << 20))));
    EXPECT_EQ(difference(source.store(), replica.store()), "");
    EXPECT_EQ(must(follower.observe().holds()).size(), 2u);
    EXPECT_EQ(follower.observe().activity().payments, 38u);
  }
}

TEST(LedgerCopies, OfAnotherSizeAnswerTheSame) {
  SmallBook small(ledger_options());
  const auto first = LedgerDay(small.book).send();
  must(daemon::resize(small.directory.path(), "book", {.holds = 1500}));
  must(daemon::resize(small.directory.path(), "book", {.leases = 99}));
  Book book = small.attach();
  EXPECT_EQ(book.status().holds_max, 2000u);
  LedgerDay day(book);
  EXPECT_EQ(day.send(), first);
  EXPECT_EQ(day.describe(), LedgerDay::kWhole);
  Session session = must(book.open_session());
  for (int i = 0; i < 200; ++i)
    must(session.hold(Payment(small.fresh_id()).debit(small.world, 1), kHoldForever));
  EXPECT_THAT(daemon::resize(small.directory.path(), "book", {.holds = 0}).error().detail,
              testing::HasSubstr("holds: the limit is too small"));
  EXPECT_EQ(must(small.attach().holds()).size(), 202u);
}

}  // namespace
}  // namespace casbook::ledger_copies_test
