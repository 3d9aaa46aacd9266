// Tests holds, linked payments and refunds across a failover.
#include "stress/support/cluster_fixture.h"
#include "support/ledger_day.h"

namespace casbook::cluster_ledger_test {
namespace {

using namespace test_support;
using ClusterLedger = ClusterFaults;

TEST_F(ClusterLedger, ReplaysOriginalResultsAfterAFailover) {
  ClusterPlan plan = patient_plan();
  plan.arena = "accounts = 200\npayments = 20000\n";
  make(3, plan);
  if (IsSkipped()) return;
  ASSERT_NO_FATAL_FAILURE(start());
  run_->stop_payers();
  Shared<std::array<Position, 12>> answers;
  const auto send = [&](Book& book, Session&) {
    const std::vector<Position> first = LedgerDay(book, Level::durable).send();
    require(first.size() == answers->size(), "the day has another number of answers");
    std::ranges::copy(first, answers->begin());
  };
  ASSERT_TRUE(on_leader(send, 3)) << run_->all_events();
  run_->daemons().kill(leader_);
  ASSERT_NE(run_->await_leader(leader_), 0u) << run_->all_events();
  const auto send_again = [&](Book& book, Session& session) {
    LedgerDay day(book, Level::durable);
    require(day.describe() == LedgerDay::kWhole, day.describe().c_str());
    require(std::ranges::equal(day.send(), *answers), "other answers");
    require(code_of(session.void_hold(payment_id("fuel"))) == Code::hold_ended, "ended twice");
    require(must(book.audit()).ok, "the audit fails");
  };
  EXPECT_TRUE(on_leader(send_again, 3)) << run_->all_events();
}

}  // namespace
}  // namespace casbook::cluster_ledger_test
