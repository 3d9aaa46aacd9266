// Tests that every host of a cluster returns the same history across resizes, under payment load.
#include "stress/support/cluster_fixture.h"
#include "support/command_lines.h"
#include "support/places.h"

namespace casbook::cluster_past_test {
namespace {

using namespace test_support;

class ClusterPaymentHistory : public ClusterFaults {
 protected:
  Ended run_on(uint32_t host, const std::string& line) {
    Ended ended =
        start_on(run_->hosts(), host, instrumented_command_path(), split_words(line + " --json"))
            ->wait();
    EXPECT_EQ(ended.exit_code, 0) << line << " on " << host << ": " << ended.err;
    return ended;
  }
  void lead(const std::string& line) { run_on(run_->await_leader(), line); }
  std::string statement(uint32_t host) {
    EXPECT_TRUE(run_->await_caught_up(host));
    return fields_of(run_on(host, "statement b till --memory"), "payment balance");
  }
};

TEST_F(ClusterPaymentHistory, IsTheSameOnEveryHostAcrossResizes) {
  begin(3);
  if (IsSkipped() || HasFatalFailure()) return;
  lead("ledger open b PTS --scale 0");
  for (const std::string id : {"mint", "till"})
    lead("account open b " + id + " --ledger PTS --min-available none");
  // After three, no checkpoint has the layout between the first two.
  for (const std::string round : {"1", "2", "3"}) {
    lead("pay b --debit mint=5 --credit till=5 --durable --timeout 25s --id p" + round);
    lead("resize b --accounts " + round + "000");
    ASSERT_TRUE(run_->await_progress()) << run_->all_events();
    for (const uint32_t host : {1, 2, 3}) ASSERT_TRUE(run_->await_caught_up(host));
  }
  const std::string whole = "0; p1 5; p2 10; p3 15; 15";
  EXPECT_EQ(statement(1), whole);
  run_->stop_payers();
  run_on(2, "checkpoint b");
  EXPECT_EQ(statement(2), whole);
  EXPECT_EQ(statement(3), whole);
}

}  // namespace
}  // namespace casbook::cluster_past_test
