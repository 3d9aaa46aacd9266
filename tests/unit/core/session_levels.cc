// The level and the owner of a session's calls that name neither.
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/cluster_book.h"

namespace casbook::session_levels_test {
namespace {

using namespace test_support;

// A book with a journal, whose daemon has died.
class PlainSession : public testing::Test {
 protected:
  PlainSession() { below_.store().control().journal.lo.initialise(7); }

  Payment payment(uint64_t id) const {
    return Payment(payment_id(id)).debit(book_.world, 1).credit(alice_, 1);
  }

  SmallBook book_;
  Account alice_ = book_.open("alice");
  ReplicaArena below_{book_.directory.path(), "book"};
  Session plain_ = must(book_.book.open_session());
};

TEST_F(PlainSession, PaysNothingThatCannotBecomeDurable) {
  const Position before = book_.book.position();
  const Payment one = payment(1);
  Result<Receipt> batched = Receipt{};
  plain_.pay_batch({&one, 1}, {&batched, 1});
  const Payment held = Payment(payment_id(2)).debit(book_.world, 1);
  const SettingChange change{"lease.ttl", "7s"};
  const Code codes[] = {code_of(plain_.pay(one)),
                        code_of(batched),
                        code_of(plain_.submit({one})),
                        code_of(plain_.pay_linked({&one, 1})),
                        code_of(plain_.hold(held, kNoEnd, {.timeout = std::chrono::seconds(9)})),
                        code_of(plain_.void_hold(held.id())),
                        code_of(plain_.configure({&change, 1}))};
  EXPECT_THAT(codes, testing::Each(Code::level_unavailable));
  EXPECT_EQ(book_.book.position(), before);
}

TEST_F(PlainSession, KeepsNoGrantThatIsNotDurable) {
  const std::string_view names[] = {"job", "other"};
  EXPECT_FALSE(plain_.try_acquire("job", {.ttl = kNoEnd}));
  EXPECT_FALSE(plain_.wait_acquire_all(names, {.ttl = kNoEnd}));
  const Grant grant = must(book_.session.wait_acquire_all(names, {.ttl = kNoEnd})).at(0);
  EXPECT_EQ(code_of(plain_.renew(grant.lease, kNoEnd)), Code::outcome_unknown);
  EXPECT_EQ(code_of(plain_.revoke("other")), Code::outcome_unknown);
  EXPECT_EQ(code_of(plain_.release(grant.lease)), kDone);
}

TEST_F(PlainSession, PaysInMemoryIfTheCallOrTheSessionSaysSo) {
  EXPECT_EQ(code_of(plain_.pay(payment(1), Level::memory, std::chrono::seconds(1))), kDone);
  EXPECT_EQ(code_of(must(book_.book.open_session(Level::memory)).pay(payment(2))), kDone);
  EXPECT_EQ(must(book_.book.balance(alice_)).available, 2);
}

TEST(PlainOwner, IsNotSharedByTheSessionsOfAProcess) {
  SmallBook book;
  Session other = must(book.book.open_session());
  must(book.session.try_acquire("job", {.ttl = kNoEnd}));
  std::jthread([&] { EXPECT_EQ(code_of(other.try_acquire("job")), Code::lease_held); }).join();
  EXPECT_EQ(code_of(book.session.try_acquire("job")), Code::lease_held);
}

}  // namespace
}  // namespace casbook::session_levels_test
