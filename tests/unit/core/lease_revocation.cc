// Tests asking a holder to release its lease, and revoking the lease by force.
#include "support/lease_book.h"
#include "unit/support/interruption.h"

namespace casbook::lease_revocation_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseRevocation : public LeaseBook {};

TEST_F(LeaseRevocation, TheHolderPaysAndRenewsUntilTheGraceTimeIsOver) {
  const Lease lease = must(session_.try_acquire("a", {.ttl = 10min})).lease;
  must(session_.request_release("a", {.grace = 30min}));
  must(session_.request_release("a", {.grace = 5h}));
  EXPECT_EQ(state_of("a", lease), LeaseState::revoking);
  EXPECT_LE(must(book_.lease("a")).remaining, 10min);
  EXPECT_EQ(pay_under(lease), kDone);
  EXPECT_GT(must(session_.renew(lease, kNoEnd)).remaining, 20min);
  must(session_.change_leases([](LeaseStep& step) { step.set_deadline("a", kNoEnd); }));
  EXPECT_EQ(code_of(session_.try_acquire("a", {.ttl = 5h})), Code::lease_held) << "no re-entry";
  step_boot_clock(30 * 60'000);
  EXPECT_EQ(state_of("a", take("a")), LeaseState::held);
  EXPECT_EQ(state_of("a", lease), LeaseState::revoked);
  EXPECT_EQ(pay_under(lease), Code::lease_superseded);
}

TEST_F(LeaseRevocation, EndsTheTokenAfterTheGraceTimeThoughNoOtherOwnerComes) {
  const Lease lease = take("a", 1, kNoEnd);
  const int64_t began = monotonic_ns();
  EXPECT_EQ(must(session_.revoke("a", {.grace = 30ms})).taken, 1u);
  EXPECT_GE(monotonic_ns() - began, 30'000'000);
  EXPECT_EQ(pay_under(lease), Code::lease_missing);
  EXPECT_EQ(state_of("a", lease), LeaseState::revoked);
  EXPECT_EQ(code_of(session_.revoke("a")), Code::lease_missing);
  EXPECT_EQ(code_of(session_.revoke("a", {.grace = -1ms})), Code::bad_argument);
}

TEST_F(LeaseRevocation, EndsWithTheReleaseAndSparesTheNextHolder) {
  const Lease lease = take("a");
  Lease next;
  Session revoker = must(book_.open_session());
  Interruption obeys(base::FaultPoint::lease_revoke_asked, [&] {
    must(session_.release(lease));
    next = take("a");
  });
  EXPECT_EQ(must(revoker.revoke("a", {.grace = kLong})).taken, 0u);
  EXPECT_EQ(code_of(revoker.revoke("a", {.token = lease.token})), Code::lease_superseded);
  EXPECT_EQ(state_of("a", next), LeaseState::held);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(code_of(revoker.revoke("a", {.grace = kLong, .stop = stop.get_token()})),
            Code::wait_cancelled);
}

TEST_F(LeaseRevocation, RevokesOneShareOrAllAndWakesTheWaiter) {
  const Lease one = take("a", 3), two = take("a", 3), three = take("a", 3);
  Waiting writer = queue("a");
  EXPECT_EQ(must(session_.revoke("a", {.token = three.token})).taken, 1u);
  EXPECT_EQ(pay_under(two), kDone);
  EXPECT_EQ(must(session_.revoke("a")).taken, 2u);
  granted(writer);
  for (const Lease& share : {one, two, three}) {
    EXPECT_NE(pay_under(share), kDone);
    EXPECT_EQ(state_of("a", share), LeaseState::revoked);
  }
}

}  // namespace
}  // namespace casbook::lease_revocation_test
