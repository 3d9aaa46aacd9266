// Several leases in one step.
#include "support/lease_book.h"
#include "unit/support/interruption.h"

namespace casbook::lease_steps_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseSteps : public LeaseBook {
 protected:
  static std::string long_name(uint32_t i) {
    return std::string(63, 'n') + static_cast<char>('a' + i);
  }
  Result<Position> grant_long_names(uint32_t count) {
    return session_.change_leases([&](LeaseStep& step) {
      for (uint32_t i = 0; i < count; ++i) step.grant(long_name(i), std::string(80, 'v'), kLong);
    });
  }
  static constexpr std::string_view kBoth[] = {"a", "b"}, kReversed[] = {"b", "a"};
};

TEST_F(LeaseSteps, SixteenMaximalLeasesCommitAtOnceAndEachGuardsPayments) {
  const Position before = book_.position();
  EXPECT_EQ(code_of(grant_long_names(17)), Code::bad_argument);
  const Position token = must(grant_long_names(16));
  EXPECT_EQ(token.lsn(), before.lsn() + 1);
  for (uint32_t i = 0; i < 16; ++i) {
    const LeaseInfo info = must(book_.lease(long_name(i)));
    EXPECT_EQ(info.lease.token, token);
    EXPECT_EQ(info.value, std::string(80, 'v'));
    EXPECT_EQ(pay_under(info.lease), kDone);
    must(session_.release(info.lease));
    EXPECT_EQ(pay_under(info.lease), Code::lease_missing);
  }
}

TEST_F(LeaseSteps, ReadsSeeEarlierWritesAndAFixedTime) {
  const Lease kept = take("kept"), freed = take("freed"), taken = take("taken");
  must(session_.change_leases([&](LeaseStep& step) {
    EXPECT_FALSE(must(step.read("new")).held);
    EXPECT_TRUE(must(step.read("taken")).native);
    step.grant("new", "mine", 1s);
    step.set_deadline("new", kNoEnd);
    step.grant("taken", "mine", kLong);
    step.grant("passing", "", kLong);
    for (const char* name : {"freed", "passing", "never"}) step.release(name);
    step.set_deadline("kept", 10min);
    EXPECT_EQ(must(step.read("kept")).remaining, 10min);
    EXPECT_EQ(must(step.read("kept")).lease, kept);
    EXPECT_EQ(must(step.read("taken")).value, "mine");
    EXPECT_FALSE(must(step.read("freed")).held);
  }));
  EXPECT_EQ(book_.leases().size(), 3u);
  EXPECT_EQ(must(book_.lease("new")).remaining, kNoEndRemaining);
  EXPECT_LE(must(book_.lease("kept")).remaining, 10min);
  EXPECT_EQ(pay_under(kept), kDone);
  EXPECT_EQ(pay_under(freed), Code::lease_missing);
  EXPECT_EQ(pay_under(taken), Code::lease_superseded);
  step_boot_clock(11 * 60'000);
  const Position before = book_.position();
  EXPECT_EQ(before, must(session_.change_leases([](LeaseStep& step) {
              EXPECT_FALSE(must(step.read("taken")).native);
              EXPECT_FALSE(must(step.read("kept")).held);
            })));
}

// Any error or exception in a step must also discard the step's earlier writes.
TEST_F(LeaseSteps, OneThatFailsChangesNothing) {
  take("shared", 2);
  const auto after_a_grant = [&](const std::function<void(LeaseStep&)>& more) {
    return code_of(
        session_.change_leases([&](LeaseStep& step) { step.grant("a", "", kLong), more(step); }));
  };
  EXPECT_EQ(after_a_grant([](LeaseStep& step) { step.grant("b", std::string(144, 'v'), kLong); }),
            Code::bad_argument);
  EXPECT_EQ(after_a_grant([](LeaseStep& step) { step.set_deadline("a", 0ms); }),
            Code::bad_argument);
  EXPECT_EQ(after_a_grant([](LeaseStep& step) { (void)step.read(""); }), Code::bad_argument);
  EXPECT_EQ(after_a_grant([](LeaseStep& step) { step.set_deadline("b", kLong); }),
            Code::lease_missing);
  EXPECT_EQ(after_a_grant([](LeaseStep& step) { step.grant("shared", "", kLong); }),
            Code::lease_held);
  const auto throws = [](LeaseStep&) { throw std::runtime_error("no"); };
  EXPECT_THROW(after_a_grant(throws), std::runtime_error);
  EXPECT_EQ(Code::wait_cancelled,
            code_of(session_.change_leases([](LeaseStep& step) -> Result<void> {
              step.grant("a", "", kLong);
              return Code::wait_cancelled;
            })));
  EXPECT_EQ(book_.leases().size(), 1u);
  for (int i = 0; try_take("fill " + std::to_string(i)) == kDone;) ++i;
  must(session_.revoke("fill 0"));
  EXPECT_EQ(code_of(grant_long_names(2)), Code::book_full);
  EXPECT_EQ(code_of(book_.lease(long_name(0))), Code::lease_missing);
}

TEST_F(LeaseSteps, RunsAgainWhenANameThatItOnlyReadIsGranted) {
  Session other = must(book_.open_session());
  Interruption rival(base::FaultPoint::lease_before_step,
                     [&] { must(other.try_acquire("a", {.ttl = kLong})); });
  must(session_.change_leases([](LeaseStep& step) {
    if (!must(step.read("a")).held) step.grant("b", "", kLong);
  }));
  EXPECT_TRUE(rival.has_happened());
  EXPECT_EQ(code_of(book_.lease("b")), Code::lease_missing);
}

// A waiter for several leases must leave the free ones available, and then get all at once.
TEST_F(LeaseSteps, AllOrNoneWaitsWithoutHoldingAny) {
  take("b");
  EXPECT_EQ(code_of(session_.wait_acquire_all(kBoth)), Code::lease_held);
  EXPECT_EQ(code_of(session_.wait_acquire_all(kBoth, {.wait = 5ms})), Code::wait_timeout);
  const AcquireOptions asked{.ttl = kLong, .owner_id = 3, .operation_id = 9, .wait = kPatient};
  auto all = beside([&](Session& session) { return session.wait_acquire_all(kBoth, asked); });
  await_waiters(1);
  const Lease a = take("a");
  must(session_.change_leases([](LeaseStep& step) { step.release("b"); }));
  ASSERT_TRUE(await([&] { return must(book_.lease("a")).waiters == 1; }));
  must(session_.release(a));
  const auto grants = must(answer_of(all)), again = must(session_.wait_acquire_all(kBoth, asked));
  for (size_t i = 0; i < 2; ++i) {
    EXPECT_EQ(grants.at(i).lease, must(book_.lease(kBoth[i])).lease);
    EXPECT_TRUE(grants[i].remaining > kLong / 2 && grants[i].remaining <= kLong);
    EXPECT_TRUE(again.at(i).replayed && again[i].lease == grants[i].lease);
  }
  EXPECT_EQ(code_of(session_.wait_acquire_all(kBoth, {.owner_id = 3})), Code::lease_deadlock);
  const std::string_view twice[] = {"c", "c"};
  EXPECT_EQ(code_of(session_.wait_acquire_all(twice)), Code::bad_argument);
}

// As after a resize that has put "b" where "a" was.
TEST_F(LeaseSteps, AStaleHandleMatchesNoOtherLeaseWithTheSameToken) {
  const auto grants = must(session_.wait_acquire_all(kBoth, {.ttl = kLong}));
  const Lease stale{
      (grants[0].lease.place & lease::kRankMask) | (grants[1].lease.place & ~lease::kRankMask),
      grants[0].lease.token};
  EXPECT_EQ(pay_under(stale), Code::lease_missing);
  EXPECT_EQ(code_of(session_.release(stale)), Code::lease_missing);
}

// Acquiring the same leases in different orders must neither deadlock nor break mutual exclusion.
TEST_F(LeaseSteps, ThreadsThatAcquireInOppositeOrdersDoNotDeadlock) {
  uint64_t turns = 0;
  std::vector<std::future<void>> threads;
  for (const auto* names : {kBoth, kReversed, kBoth, kReversed})
    threads.push_back(beside([&turns, names](Session& session) {
      for (int i = 0; i < 50; ++i) {
        const auto grants =
            must(session.wait_acquire_all({names, 2}, {.ttl = kLong, .wait = kPatient}));
        const uint64_t seen = turns;
        sleep_us(20);
        turns = seen + 1;
        for (const Grant& grant : grants) must(session.release(grant.lease));
      }
    }));
  for (auto& thread : threads) answer_of(thread);
  EXPECT_EQ(turns, 200u);
}

}  // namespace
}  // namespace casbook::lease_steps_test
