// Tests disks that are rolled back to an older state (replication/node/PROTOCOL.md, section 17),
// other ways in which a follower rejoins, and a cluster of one host.
#include <gtest/gtest.h>

#include "log/durable.h"
#include "sim/support/sim_scene.h"

namespace casbook::test::older_disks_test {
namespace {

using Files = std::map<std::string, std::vector<std::byte>>;

Files copy_disk(SimNode& node) {
  Files files;
  const auto names = node.storage().list();
  for (const std::string& name : *names) files[name] = node.storage().content(name);
  return files;
}

void put_disk_back(SimNode& node, const Files& files) {
  node.lose_power();
  for (const auto& [name, content] : copy_disk(node)) EXPECT_TRUE(node.storage().remove(name));
  EXPECT_TRUE(node.storage().sync_directory());
  for (const auto& [name, content] : files) node.storage().put(name, content);
}

void restart(SimNode& node) {
  node.kill();
  node.start();
}

transport::DiskNotice notice_on(const SimNode& host, const SimNode& about) {
  return host.replicator().history().notices()[about.id()];
}

class OlderDisk : public testing::TestWithParam<uint64_t>, public SimScene {
 protected:
  explicit OlderDisk(bool is_compacting = false)
      : SimScene({.seed = GetParam(), .is_compacting = is_compacting}) {
    run_for(kSimSecond);
  }

  // Returns whether so many more payments became durable.
  bool pay_durably(int count) {
    // A leader resigns if a host that has just started shows it that its disk is older.
    for (int round = 0; round < 2; ++round) {
      if (!run_until([&] { return leader() != nullptr; }, 5)) return false;
      run_for(100 * kSimMs);
      if (leader()) break;
    }
    if (!leader()) return false;
    const uint64_t before = leader()->book().next_lsn();
    pay(*leader(), count, 1);
    run_for(300 * kSimMs);
    return leader() && log::durable_position(leader()->book().store()).lsn() + 1 >= before + count;
  }
  void expect_caught_up_and_voting() {
    EXPECT_TRUE(run_until([&] { return older_.has_all_applied(); }, 10));
    run_for(3 * kSimSecond);
    EXPECT_FALSE(notice_on(older_, older_).is_trouble());
    third_.kill();
    restart(first_);
    EXPECT_TRUE(pay_durably(5));
    EXPECT_EQ(violation(), "");
  }
  // Leaves 50 payments on the first leader alone, and has the two others pay so many without them.
  void fork(bool in_the_same_term, int payments) {
    const Files copy = copy_disk(older_);
    third_.kill();
    if (in_the_same_term) restart(first_);
    ASSERT_TRUE(pay_durably(50));
    last_ = first_.book().position();
    first_.lose_power();
    put_disk_back(older_, copy);
    older_.start(), third_.start();
    ASSERT_TRUE(pay_durably(payments));
  }
  void expect_refused() {
    for (int life = 0; life < 2; ++life) {
      first_.start();
      EXPECT_TRUE(pay_durably(5)) << "the two others go on";
      run_for(kSimSecond);
      ASSERT_TRUE(first_.is_up());
      EXPECT_EQ(first_.book().position(), last_) << "it has all that was acknowledged";
      EXPECT_FALSE(first_.replicator().leader());
      for (const auto& host : nodes_) EXPECT_EQ(notice_on(*host, first_).last, last_);
      first_.lose_power();
    }
  }

  SimNode& first_ = *leader();
  SimNode& older_ = node(first_.id() % 3 + 1);
  SimNode& third_ = node(older_.id() % 3 + 1);
  Position last_;
};
INSTANTIATE_TEST_SUITE_P(Seed, OlderDisk, testing::Values(1, 2, 3));

TEST_P(OlderDisk, CatchesUpFromTheSameLeader) {
  const Files copy = copy_disk(older_);
  ASSERT_TRUE(pay_durably(50));
  const uint64_t term = first_.replicator().rules().term();
  put_disk_back(older_, copy);
  older_.start();
  EXPECT_TRUE(run_until([&] { return older_.has_all_applied(); }, 2));
  EXPECT_EQ(first_.replicator().rules().term(), term);
  EXPECT_TRUE(notice_on(older_, older_).is_older) << "and it is said";
  expect_caught_up_and_voting();
}

TEST_P(OlderDisk, FormsNoMajorityWithAHostThatSawItsLaterRun) {
  const Files copy = copy_disk(older_);
  restart(older_);
  run_for(kSimSecond);
  third_.lose_power();
  ASSERT_TRUE(pay_durably(50));
  first_.lose_power();
  put_disk_back(older_, copy);
  // Starts that no peer sees do not make up for the forgotten one.
  for (uint64_t i = 0; i < GetParam(); ++i) restart(older_);
  third_.start();
  for (int life = 0; life < 2; ++life) {
    EXPECT_FALSE(run_until([&] { return leader() != nullptr; }, 3));
    EXPECT_TRUE(notice_on(third_, older_).is_older);
    restart(older_);
  }
  first_.start();
  expect_caught_up_and_voting();
}

TEST_P(OlderDisk, DetectsItsOwnLostLogTail) {
  third_.kill();
  Files files = copy_disk(older_);
  ASSERT_TRUE(pay_durably(50));
  files["runs"] = older_.storage().content("runs");
  first_.kill();
  put_disk_back(older_, files);
  older_.start(), third_.start();
  EXPECT_FALSE(run_until([&] { return leader() != nullptr; }, 3));
  first_.start();
  expect_caught_up_and_voting();
}

TEST_P(OlderDisk, AStaleLeaderWithAShorterLogIsRefused) {
  ASSERT_NO_FATAL_FAILURE(fork(false, 1));
  expect_refused();
}

TEST_P(OlderDisk, AStaleLeaderWithALongerLogIsRefused) {
  ASSERT_NO_FATAL_FAILURE(fork(false, 100));
  expect_refused();
}

TEST_P(OlderDisk, ASecondLeaderOfTheSameTermIsRefused) {
  ASSERT_NO_FATAL_FAILURE(fork(true, 100));
  ASSERT_EQ(leader()->replicator().rules().term(), last_.term());
  expect_refused();
}

class OlderDiskBehindTheLog : public OlderDisk {
 protected:
  OlderDiskBehindTheLog() : OlderDisk(true) {}
  void pay_until_compacted() {
    const uint64_t index = last_index(*leader()) + 60;
    for (int i = 0; i < 100 && (i == 0 || leader()->term_at(index) != 0); ++i)
      ASSERT_TRUE(pay_durably(70));
  }
};
INSTANTIATE_TEST_SUITE_P(Seed, OlderDiskBehindTheLog, testing::Values(1));

TEST_P(OlderDiskBehindTheLog, GetsACopy) {
  const Files copy = copy_disk(older_);
  ASSERT_NO_FATAL_FAILURE(pay_until_compacted());
  put_disk_back(older_, copy);
  older_.start();
  expect_caught_up_and_voting();
  EXPECT_GT(older_.copies(), 0u);
}

TEST_P(OlderDiskBehindTheLog, ACopyFromAStaleLeaderIsRefused) {
  ASSERT_NO_FATAL_FAILURE(fork(false, 1));
  ASSERT_NO_FATAL_FAILURE(pay_until_compacted());
  expect_refused();
}

using RestartedFollower = OlderDisk;
INSTANTIATE_TEST_SUITE_P(Seed, RestartedFollower, testing::Values(1));

TEST_P(RestartedFollower, ComparesDigestsAndIsNotReportedAsAnOlderDisk) {
  restart(older_);
  ASSERT_TRUE(pay_durably(5));
  EXPECT_EQ(older_.replicator().counts().digest_position, first_.book().position());
  EXPECT_FALSE(notice_on(older_, older_).is_trouble());
}

class ClusterOfOne : public testing::Test, public SimScene {
 protected:
  ClusterOfOne() : SimScene({.nodes = 1, .spares = 2}) {}
};

TEST_F(ClusterOfOne, BeginsATermWithEachStartAndGrowsToThree) {
  SimNode& one = node(1);
  ASSERT_TRUE(one.is_leading());
  const uint64_t term = one.replicator().rules().term();
  one.lose_power();
  one.start();
  ASSERT_TRUE(run_until([&] { return one.is_leading(); }, 1));
  EXPECT_EQ(one.replicator().rules().term(), term + 1);
  for (const uint64_t id : {2, 3})
    ASSERT_TRUE(one.ask({.kind = replicate::MemberRequest::Kind::add,
                         .id = id,
                         .address = sim_configuration(3).find(id)->address,
                         .until_ns = INT64_MAX}));
  pay(one, 100, 1, 10 * kSimMs);
  EXPECT_GE(truth_.payments(), 100u);
  one.kill();
  EXPECT_TRUE(run_until([&] { return leader() != nullptr; }, 5));
  EXPECT_EQ(violation(), "");
}

}  // namespace
}  // namespace casbook::test::older_disks_test
