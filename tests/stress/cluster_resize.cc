// Resizes a cluster while payers run on every host. At the end, all books must have the same cells
// and contain each acknowledged payment once.
#include <fstream>

#include <gmock/gmock.h>

#include "journal/format.h"
#include "stress/support/cluster_fixture.h"
#include "stress/support/gap_watch.h"
#include "support/places.h"

namespace casbook::cluster_resize_test {
namespace {

using namespace test_support;
using testing::HasSubstr;
using testing::Not;
namespace fs = std::filesystem;

class ClusterResize : public ClusterFaults {
 protected:
  // Three members; a fourth host may join.
  bool make_group(uint32_t hosts = 3, const std::string& more = {}) {
    run_.emplace(HostsOptions{.count = hosts});
    if (!run_->hosts().are_there()) return false;
    ClusterPlan plan = patient_plan();
    plan.members = 3, plan.more = more;
    run_->make_daemons(plan);
    return true;
  }
  void start_members() {
    for (uint32_t host = 1; host <= 3; ++host)
      if (!daemons().is_running(host)) daemons().start(host);
    run_->start_payers();
    await_payments();
  }
  void await_payments(uint64_t each = 5) {
    ASSERT_TRUE(run_->await_progress(each)) << run_->all_events();
    leader_ = run_->await_leader();
  }

  ClusterDaemons& daemons() { return run_->daemons(); }
  uint32_t follower() const { return leader_ % 3 + 1; }
  std::string journal_of(uint32_t host) { return run_->hosts().disk(host) + "/journal"; }
  std::unique_ptr<Started> begin_on(uint32_t host, const Words& words) {
    return start_on(run_->hosts(), host, instrumented_command_path(), words);
  }
  Ended run_on(uint32_t host, const Words& words) { return begin_on(host, words)->wait(); }
  void run_on_leader(const Words& words) {
    const Ended ended = run_on(run_->await_leader(), words);
    ASSERT_EQ(ended.exit_code, 0) << ended.err << run_->all_events();
    await_payments();
  }
  void resize(int accounts) {
    run_on_leader({"resize", "b", "--accounts", std::to_string(accounts)});
  }
  bool await_event(uint32_t host, const std::string& text) {
    return await([&] { return daemons().events(host).find("event=" + text) != std::string::npos; },
                 30);
  }
  void add_fourth_host() {
    daemons().start(4);
    ASSERT_TRUE(await_event(4, "copy_installed")) << run_->all_events();
    run_on_leader({"cluster", "add", "b", "4", cluster_address(4)});
  }
  void expect_everywhere(const nlohmann::json& fields) {
    for (uint32_t host = 1; host <= count(); ++host) {
      ASSERT_TRUE(run_->await_caught_up(host)) << run_->all_events();
      const auto status = run_on(host, {"status", "b", "--json"}).object();
      for (const auto& field : fields.items())
        EXPECT_EQ(status.at(field.key()), field.value()) << field.key() << " on host " << host;
    }
  }
};

TEST_F(ClusterResize, GrowsAndShrinksAndSurvivesTheLossOfAllMemory) {
  if (!make_group()) GTEST_SKIP() << "no hosts here";
  start_members();
  expect_everywhere({{"format", 11}});
  run_on_leader({"resize", "b", "--accounts", "5000", "--payments", "200000", "--leases", "99",
                 "--sessions", "40"});
  expect_everywhere(
      {{"accounts_max", 5000}, {"payments_max", 200000}, {"leases_max", 99}, {"sessions_max", 40}});
  run_on_leader({"resize", "b", "--accounts", "40", "--payments", "50000", "--leases", "8",
                 "--sessions", "4"});
  run_->end();
  for (uint32_t host = 1; host <= 3; ++host) run_->lose_memory(host);
  EXPECT_EQ(run_on(1, {"journal", "verify", journal_of(1)}).err, "");
  run_->end();
  expect_everywhere(
      {{"accounts_max", 40}, {"payments_max", 50000}, {"leases_max", 8}, {"sessions_max", 4}});
}

TEST_F(ClusterResize, InvalidRequestsAreRefusedWithoutAnElection) {
  if (!make_group()) GTEST_SKIP() << "no hosts here";
  start_members();
  const uint64_t before = term();
  EXPECT_THAT(run_on(follower(), {"resize", "b", "--accounts", "99"}).err,
              HasSubstr(cluster_address(leader_) + " leads"));
  EXPECT_THAT(run_on(leader_, {"resize", "b", "--accounts", "1"}).err, HasSubstr("already opened"));
  EXPECT_THAT(run_on(leader_, {"resize", "b", "--sessions", "1"}).err, HasSubstr("at least 4"));
  daemons().stop(follower());
  EXPECT_THAT(run_on(follower(), {"resize", "b", "--accounts", "99"}).err,
              HasSubstr("Start its daemons"));
  await_payments();
  EXPECT_EQ(term(), before);
}

// The table is so small that ids pass their homes, which writes the date of the resize into it.
TEST_F(ClusterResize, IsDoneLaterByAHostThatWasDown) {
  if (!make_group()) GTEST_SKIP() << "no hosts here";
  start_members();
  const uint32_t away = follower();
  daemons().kill(away);
  await_payments(100);
  run_->stop_payers();
  const uint64_t ids = run_on(leader_, {"status", "b", "--json"}).object().at("payment_entries");
  const Ended shrunk = run_on(leader_, {"resize", "b", "--payments", std::to_string(ids * 4 / 5)});
  ASSERT_EQ(shrunk.exit_code, 0) << shrunk.err;
  daemons().start(away);
  run_->expect_sound();
  EXPECT_THAT(daemons().events(away), Not(HasSubstr("copy_installed")));
}

TEST_F(ClusterResize, ReachesAHostThatWasDownForLongThroughACopy) {
  if (!make_group(3, "[checkpoint]\nevery = \"200ms\"\n")) GTEST_SKIP() << "no hosts here";
  start_members();
  const uint32_t away = follower();
  daemons().kill(away);
  resize(500);
  const auto segments = [&](uint32_t host) {
    std::set<uint64_t> numbers;
    for (const auto& file : fs::directory_iterator(journal_of(host)))
      if (const auto number = journal::segment_number(file.path().filename().string()))
        numbers.insert(*number);
    return numbers;
  };
  const uint64_t newest = *segments(leader_).rbegin();
  ASSERT_TRUE(await([&] { return *segments(leader_).begin() > newest; }, 60));
  daemons().start(away);
  ASSERT_TRUE(await_event(away, "copy_installed")) << run_->all_events();
  expect_everywhere({{"accounts_max", 500}});
  resize(64);
  run_->end();
}

TEST_F(ClusterResize, CompletesAlthoughEveryHostCrashesDuringIt) {
  if (!make_group()) GTEST_SKIP() << "no hosts here";
  // The first file of each is its empty book.
  daemons().start(1, {"CASBOOK_FAULT=checkpoint_before_rename"});
  daemons().start(2, {"CASBOOK_FAULT=resize_after_checkpoint"});
  daemons().start(3, {"CASBOOK_FAULT=replace_before_rename:2"});
  start_members();
  const auto command = begin_on(leader_, {"resize", "b", "--accounts", "500"});
  std::set<uint32_t> died;
  ASSERT_TRUE(await(
      [&] {
        for (uint32_t host = 1; host <= 3; ++host)
          if (!daemons().is_running(host) && died.insert(host).second) daemons().start(host);
        return died.size() == 3;
      },
      30))
      << run_->all_events();
  EXPECT_EQ(command->wait().exit_code, 0);
  run_->end();
  expect_everywhere({{"accounts_max", 500}});
}

// The others are killed first, so that only the leader has the order.
TEST_F(ClusterResize, IsUndoneIfItsRecordReachesNoMajority) {
  if (!make_group()) GTEST_SKIP() << "no hosts here";
  start_members();
  const uint32_t former = leader_;
  for (const uint32_t host : others(former)) daemons().kill(host);
  const auto command =
      begin_on(former, {"resize", "b", "--accounts", "500", "--payments", "20000"});
  await([&] {
    return command->has_ended() ||
           daemons().events(former).find("resize_ordered") != std::string::npos;
  });
  daemons().kill(former);
  for (const uint32_t host : others(former)) daemons().start(host);
  await_payments();
  run_->end();
  EXPECT_THAT(command->wait().exit_code, testing::Gt(0));
  expect_everywhere({{"accounts_max", 64}});
}

TEST_F(ClusterResize, OverridesTheConfiguredSizesOfANewHost) {
  if (!make_group(4)) GTEST_SKIP() << "no hosts here";
  start_members();
  resize(500);
  ClusterPlan plan = patient_plan();
  plan.members = 3, plan.key_file = "cluster.key", plan.arena = small_arena(777);
  std::ofstream(run_->hosts().disk(4) + "/casbook.toml") << cluster_config(run_->hosts(), 4, plan);
  add_fourth_host();
  expect_everywhere({{"accounts_max", 500}, {"payments_max", 100000}});
  run_->end();
}

}  // namespace
}  // namespace casbook::cluster_resize_test
