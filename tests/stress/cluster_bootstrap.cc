// Tests clusters that are bootstrapped from an existing book: grown from one host, restored from a
// backup, or recovered from the last disk. Also tests clusters whose hosts have memory for only one
// arena.
#include <fstream>

#include <gmock/gmock.h>

#include "api/plan.h"
#include "arena/header.h"
#include "node/announce.h"
#include "stress/support/cluster_fixture.h"
#include "support/places.h"
#include "support/small_book.h"

namespace casbook::cluster_founding_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;
namespace fs = std::filesystem;

const Words kGrow{"cluster", "grow", "casbook.toml", "--timeout", "25s"};
const Words kSurvey{"cluster", "recover", "casbook.toml", "--json"};
const Words kRecover{"cluster", "recover", "casbook.toml", "--yes"};

class ClusterBootstrap : public ClusterFaults {
 protected:
  void SetUp() override { make_hosts({}); }
  void TearDown() override {
    if (HasFailure()) std::printf("%s", run_->all_events().c_str());
  }
  void make_hosts(const HostsOptions& options) {
    run_.emplace(options);
    if (!run_->hosts().are_there()) GTEST_SKIP() << "no hosts here";
    plan_.key_file = "cluster.key";
    run_->make_daemons(plan_);
  }

  ClusterDaemons& daemons() { return run_->daemons(); }
  std::string path(uint32_t host, const std::string& name) {
    return run_->hosts().disk(host) + "/" + name;
  }
  // Writes that host's file up to `end`.
  void configure(uint32_t host, const std::string& end = "none") {
    const std::string text = cluster_config(run_->hosts(), host, plan_);
    std::ofstream(path(host, "casbook.toml")) << text.substr(0, text.find(end));
  }
  Ended on(uint32_t host, const Words& words) {
    return start_on(run_->hosts(), host, instrumented_command_path(), words)->wait();
  }
  Ended expect_done(uint32_t host, const Words& words) {
    Ended ended = on(host, words);
    EXPECT_EQ(ended.exit_code, 0) << words[0] << ": " << ended.out << ended.err;
    return ended;
  }
  bool await_event(uint32_t host, const std::string& text) {
    return await([&] { return daemons().events(host).find(text) != std::string::npos; }, 30);
  }
  void join(uint32_t host) {
    daemons().lose_disk(host);
    daemons().start(host);
  }
  void restore(uint32_t host, const std::string& backup) {
    run_->lose_memory(host);
    fs::remove_all(path(host, "journal"));
    expect_done(host, {"restore", backup, "--dir", "journal"});
  }

  void serve_alone(const Words& settings = {}) {
    configure(1, "[cluster]");
    daemons().start(1, settings);
    ASSERT_TRUE(await_event(1, "event=serving"));
    configure(1);
  }
  void open_till(const char* option = "--timeout=30s") {
    expect_done(1, {"ledger", "open", "b", "TIL", "--scale", "0", option});
    for (const char* id : {"safe", "till"})
      expect_done(
          1, {"account", "open", "b", id, "--ledger", "TIL", "--min-available", "none", option});
    expect_done(1, {"pay", "b", "--id", "first", "--debit", "safe", "--credit", "till", "--amount",
                    "1", "--ledger", "TIL", option});
  }
  // Payers pay on all hosts; then the books are equal, and the till has so much.
  void expect_group_with(uint64_t amount) {
    run_->end();
    EXPECT_EQ(on(3, {"balance", "b", "till", "--memory", "--json"}).object()["available"],
              std::to_string(amount));
  }
  void begin_and_settle() {
    ASSERT_TRUE(run_->begin());
    run_->end();
  }

  ClusterPlan plan_ = patient_plan();
};

struct Tally {
  std::atomic<uint64_t> paid, must_stop;
};

// With one session and the same handles from the first payment to the last.
// NOLINTNEXTLINE(bugprone-exception-escape): a failure has to end the forked process
void pay_into_till(Tally& tally) noexcept {
  Book book = must(Book::attach("b"));
  Session session = must(book.open_session(Level::memory));
  const Account safe = must(book.find_account(*AccountId::parse("safe")));
  const Account till = must(book.find_account(*AccountId::parse("till")));
  for (bool is_last = false; !is_last; sleep_us(1000)) {
    Payment payment(*PaymentId::parse("till-" + std::to_string(tally.paid)));
    const auto answer = session.pay(payment.debit(safe, 1).credit(till, 1),
                                    tally.paid % 4 ? Level::memory : Level::durable, 25s);
    if (!answer && answer.error().code == Code::not_leader) continue;
    must(answer);
    is_last = tally.paid++ % 4 == 0 && tally.must_stop;
  }
}

TEST_F(ClusterBootstrap, GrowsWhileASessionPaysAndOutlivesItsFirstHost) {
  plan_.election_timeout_ms = 3000;  // the session's host has to keep the lead
  serve_alone();
  open_till();
  Shared<Tally> tally;
  Child payer = fork_on(run_->hosts(), 1, [&] { pay_into_till(*tally); });
  plan_.arena = small_arena(777);
  for (const uint32_t host : {2u, 3u}) configure(host), join(host);
  ASSERT_TRUE(await([&] { return tally->paid > 20; }, 30));
  const Ended grown = expect_done(1, kGrow);
  EXPECT_THAT(grown.out, HasSubstr("level memory can be lost"));
  EXPECT_THAT(grown.out, Not(HasSubstr("joining")));
  tally->must_stop = 1;
  ASSERT_TRUE(await([&] { return payer.has_ended(); }, 30));
  EXPECT_TRUE(payer.succeeded());
  EXPECT_THAT(daemons().events(1), Not(HasSubstr("book_rebuilt")));
  daemons().stop(1);
  run_->lose_memory(1);
  ASSERT_NE(run_->await_leader(1), 0u);
  expect_group_with(tally->paid + 1);
}

TEST_F(ClusterBootstrap, GrowRefusesAMissingKeyAWrongConfigurationOrAQuarantine) {
  serve_alone();
  fs::rename(path(1, "cluster.key"), path(1, "away"));
  EXPECT_THAT(on(1, kGrow).err, HasSubstr("cluster.key"));
  fs::rename(path(1, "away"), path(1, "cluster.key"));
  EXPECT_THAT(on(1, {"cluster", "grow", path(2, "casbook.toml")}).err,
              HasSubstr("journal.directory: expected"));
  expect_done(1, {"quarantine", "b", "on"});
  EXPECT_THAT(on(1, kGrow).err, HasSubstr("quarantine"));
  expect_done(1, {"quarantine", "b", "off"});
  open_till();
  EXPECT_THAT(daemons().events(1), Not(HasSubstr("founded")));
}

TEST_F(ClusterBootstrap, GrowsAnAdoptedBookWithoutItsDaemon) {
  expect_done(1, {"create", "b", "--accounts", "64", "--records", "4096", "--sessions", "16"});
  open_till();
  serve_alone();
  daemons().kill(1);
  EXPECT_THAT(on(1, {"serve", "casbook.toml"}).err, HasSubstr("casbook cluster grow"));
  expect_done(1, kGrow);
  join(2), join(3);
  expect_group_with(1);
}

TEST_F(ClusterBootstrap, GrowsFromAJournalWithoutACheckpointAndKeepsWhatOnlyMemoryHad) {
  serve_alone();
  daemons().kill(1);
  open_till("--memory");
  expect_done(1, kGrow);
  run_->lose_memory(1);
  join(2), join(3);
  expect_group_with(1);
}

class KilledClusterGrow : public ClusterBootstrap,
                          public testing::WithParamInterface<std::string> {};

TEST_P(KilledClusterGrow, CanBeRepeatedAndLosesNothing) {
  serve_alone({"CASBOOK_FAULT=" + GetParam()});
  open_till();
  EXPECT_NE(on(1, kGrow).exit_code, 0);
  ASSERT_TRUE(await([&] { return !daemons().is_running(1); }, 30));
  if (GetParam() == "copy_whole") {
    configure(1, "[cluster]");
    daemons().start(1);
    ASSERT_TRUE(await_event(1, "event=book_resumed"));
    expect_done(1, {"account", "open", "b", "alone again", "--ledger", "TIL"});
    configure(1);
  }
  run_->lose_memory(1);
  expect_done(1, kGrow);
  join(2), join(3);
  expect_group_with(1);
}

INSTANTIATE_TEST_SUITE_P(At, KilledClusterGrow,
                         testing::Values("copy_whole", "copy_marked", "copy_after_move:2"));

TEST_F(ClusterBootstrap, RestoresOneBackupOnThreeHosts) {
  begin_and_settle();
  expect_done(2, {"backup", "b", "backup"});
  std::string file;
  for (const auto& entry : fs::directory_iterator(path(2, "backup")))
    if (entry.path().filename().string().starts_with("checkpoint-")) file = entry.path();
  // One restored host does not disturb a group that lives.
  restore(1, file);
  daemons().start(1);
  ASSERT_TRUE(await_event(1, "event=other_shape"));
  EXPECT_NE(run_->await_leader(1), 0u);
  EXPECT_EQ(run_->look(1).leader, 0u);
  restore(2, file);
  daemons().start(2);
  restore(3, path(2, "backup"));
  run_->end();
}

TEST_F(ClusterBootstrap, GivesARestoredClustersCopyToAJoiningHost) {
  serve_alone();
  open_till();
  expect_done(1, {"backup", "b", "backup"});
  for (const uint32_t host : {1u, 2u}) restore(host, path(1, "backup")), daemons().start(host);
  plan_.book = "other";
  configure(3), join(3);
  EXPECT_TRUE(await_event(3, "a book with another name"));
  plan_.book = "b";
  configure(3), join(3);
  expect_group_with(1);
}

TEST_F(ClusterBootstrap, BootstrapsNoSecondClusterOnAJoiningHost) {
  serve_alone();
  expect_done(1, {"backup", "b", "backup"});
  daemons().lose_disk(2);
  restore(2, path(1, "backup"));
  EXPECT_THAT(on(2, {"serve", "--check", "casbook.toml"}).err, HasSubstr("cluster.join: expected"));
  daemons().start(2);
  ASSERT_TRUE(await([&] { return !daemons().is_running(2); }, 30));
  EXPECT_THAT(daemons().events(2), HasSubstr("cluster.join: expected"));
}

TEST_F(ClusterBootstrap, RecoversFromTheLastDiskAndStopsFormerMembers) {
  begin_and_settle();
  const uint64_t settled = run_->truth().token.load();
  daemons().kill(1);
  EXPECT_THAT(on(1, kRecover).err, HasSubstr("a majority of the voters is available"));
  run_->lose_memory(2);
  daemons().signal(3, SIGSTOP);
  ASSERT_THAT(on(1, kRecover).err, HasSubstr("node 3 is running but did not report"));
  run_->lose_memory(3);
  const auto survey = expect_done(1, kSurvey).object();
  EXPECT_GE(std::stoull(survey["position"].get<std::string>()), settled);
  EXPECT_THAT(survey["next"], HasSubstr("--yes"));
  expect_done(1, kRecover);
  daemons().start(1);
  run_->start_payers();
  ASSERT_TRUE(run_->await_progress());
  run_->stop_payers();
  daemons().start_all();
  for (const uint32_t host : {2u, 3u}) {
    ASSERT_TRUE(await([&] { return !daemons().is_running(host); }, 30));
    EXPECT_THAT(daemons().events(host), HasSubstr("cluster was recovered without"));
  }
  EXPECT_EQ(daemons().stop(1).exit_code, 0);
  EXPECT_THAT(on(2, {"serve", "casbook.toml"}).err, HasSubstr("cluster was recovered without"));
  EXPECT_THAT(on(2, kRecover).err, HasSubstr("cluster was recovered without"));
  join(2), join(3);
  run_->end();
}

class CustomCluster : public ClusterBootstrap {
  void SetUp() override {}
};

TEST_F(CustomCluster, RecoveryNamesTheHostWithTheMostRecentLog) {
  make_hosts({.count = 5});
  if (IsSkipped()) return;
  daemons().start(1);
  ASSERT_TRUE(await_event(1, "event=started"));
  daemons().kill(1);
  for (const uint32_t host : {2u, 3u, 4u}) daemons().start(host);
  const uint32_t most = run_->await_leader();
  for (const uint32_t host : others(most)) daemons().kill(host);
  EXPECT_THAT(on(1, kRecover).err,
              HasSubstr("node " + std::to_string(most) + " has the most recent"));
}

TEST_F(CustomCluster, AClusterWithMemoryForOneArenaSurvivesLeaderChanges) {
  CreateOptions limits;
  limits.accounts = 64, limits.sessions = 16, limits.records = 4096;
  const auto book = must(arena::lay_out(must(api::plan_arena("b", limits)), arena::kPageBytes));
  make_hosts({.memory = std::to_string(book.file_bytes * 3 / 2)});
  if (IsSkipped()) return;
  ASSERT_TRUE(run_->begin());
  EXPECT_TRUE(await_event(1, "event=room_for_one_book"));
  // A process that makes no call keeps the old file, which is sealed as if its host had led.
  const uint32_t host = others(run_->await_leader()).front();
  ASSERT_TRUE(run_->await_caught_up(host));
  daemons().kill(host);
  Shared<Tally> tally;
  Child idle = fork_on(run_->hosts(), host, [&] {
    const auto file = must(arena::attach("/dev/shm", "b", arena::Access::read_write));
    replicate::announce_role(commit::Store(*file), arena::ReplicaRole::sealed);
    for (tally->paid = 1; !tally->must_stop;) sleep_us(5000);
  });
  ASSERT_TRUE(await([&] { return tally->paid != 0; }, 30));
  daemons().start(host);
  ASSERT_TRUE(await_event(host, "event=no_room_for_book"));
  EXPECT_EQ(daemons().stop(host).exit_code, 0);
  tally->must_stop = 1;
  daemons().start(host);
  for (int changes = 0; changes < 3; ++changes) {
    const uint32_t leader = run_->await_leader();
    ASSERT_NE(leader, 0u);
    on(leader, {"cluster", "transfer", "b"});
    ASSERT_TRUE(run_->await_progress());
    for (const uint32_t each : {1u, 2u, 3u}) ASSERT_TRUE(run_->await_caught_up(each));
  }
  run_->end();
}

}  // namespace
}  // namespace casbook::cluster_founding_test
