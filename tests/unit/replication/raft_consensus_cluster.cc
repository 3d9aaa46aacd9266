// Consensus of several nodes: what they agree on, and that they do; also under loss, duplication,
// reordering, crashes and slow disks, by seeds.
//
//   CASBOOK_CONSENSUS_SEEDS=N   so many (200)
//   CASBOOK_SEED=N              only this one

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/probe.h"
#include "support/run_settings.h"
#include "unit/support/consensus_cluster.h"

namespace casbook::test::raft_consensus_cluster_test {
namespace {

using base::Mutant;
using testing::HasSubstr;

using raft::Role;

// Everything in one log is in each.
void expect_same_logs(const ConsensusCluster& cluster) {
  for (uint64_t id = 2; id <= cluster.nodes(); ++id) {
    ASSERT_EQ(cluster.log(id).size(), cluster.log(1).size()) << "node " << id;
    for (size_t i = 0; i < cluster.log(1).size(); ++i) {
      ASSERT_EQ(cluster.log(id)[i]->term, cluster.log(1)[i]->term) << "entry " << i + 1;
      ASSERT_EQ(cluster.log(id)[i]->body, cluster.log(1)[i]->body) << "entry " << i + 1;
    }
  }
}

TEST(ConsensusCluster, ElectsOneAndCommitsWhatItIsGiven) {
  for (const uint64_t nodes : {3u, 5u}) {
    ConsensusCluster cluster(nodes, nodes);
    const uint64_t leads = cluster.settle();
    ASSERT_NE(leads, 0u);
    EXPECT_EQ(cluster.at(leads).term(), 2u);
    uint64_t last = 0;
    for (int i = 0; i < 500; ++i) {
      last = cluster.submit(leads);
      ASSERT_EQ(last, static_cast<uint64_t>(i) + 3) << "behind the first entry and the barrier";
      if (i % 10 == 0) cluster.tick();
    }
    cluster.run(100);
    for (uint64_t id = 1; id <= nodes; ++id) {
      EXPECT_EQ(cluster.at(id).commit_index(), last);
      EXPECT_EQ(cluster.at(leads).match_index(id), last);
    }
    EXPECT_EQ(cluster.at(leads).term(), 2u) << "heartbeats keep it leading";
    expect_same_logs(cluster);
    EXPECT_EQ(cluster.violation(), "");
  }
}

TEST(ConsensusCluster, CommitsNothingWithoutAMajorityOfDisks) {
  ConsensusCluster cluster(3, 7);
  const uint64_t leads = cluster.settle();
  cluster.run(50);
  for (uint64_t id = 1; id <= 3; ++id) cluster.hold_disk(id, id != leads);
  const uint64_t index = cluster.submit(leads);
  cluster.run(100);
  EXPECT_EQ(cluster.log(1 + leads % 3).size(), index) << "they have it in memory";
  EXPECT_EQ(cluster.at(leads).commit_index(), index - 1);
  cluster.hold_disk(1 + leads % 3, false);
  cluster.run(10);
  EXPECT_EQ(cluster.at(leads).commit_index(), index);
  EXPECT_EQ(cluster.violation(), "");
}

// The ex-leader has a long tail, on its disk, that nobody else ever had. D4: it is passed over in a
// few messages.
TEST(ConsensusCluster, ExLeaderGivesUpItsTail) {
  ConsensusCluster cluster(5, 11);
  const uint64_t old_leader = cluster.settle();
  cluster.run(50);
  cluster.isolate(old_leader);
  for (int i = 0; i < 600; ++i) cluster.submit(old_leader);
  cluster.run(140);
  EXPECT_EQ(cluster.at(old_leader).stored_index(), cluster.log(old_leader).size());
  cluster.run(1000);
  EXPECT_NE(cluster.at(old_leader).role(), Role::leader) << "nobody answers it";
  const uint64_t leads = cluster.leader();
  ASSERT_NE(leads, 0u);
  for (int i = 0; i < 400; ++i) {
    cluster.submit(leads);
    cluster.tick();
  }
  const uint64_t term = cluster.at(leads).term();
  const uint64_t rejections = cluster.rejections();
  cluster.heal();
  cluster.run(200);
  EXPECT_LE(cluster.rejections() - rejections, 5u);
  EXPECT_EQ(cluster.at(leads).term(), term) << "its return disturbs nobody";
  EXPECT_EQ(cluster.at(old_leader).commit_index(), cluster.at(leads).commit_index());
  expect_same_logs(cluster);
  EXPECT_EQ(cluster.violation(), "");
}

TEST(ConsensusCluster, ComesBackFromItsDisks) {
  ConsensusCluster cluster(3, 13);
  const uint64_t leads = cluster.settle();
  for (int i = 0; i < 100; ++i) cluster.submit(leads);
  cluster.run(100);
  const uint64_t committed = cluster.at(leads).commit_index();
  const uint64_t term = cluster.at(leads).term();
  for (uint64_t id = 1; id <= 3; ++id) cluster.compact(id, committed - 10 * id);
  for (uint64_t id = 1; id <= 3; ++id) cluster.crash(id);
  for (uint64_t id = 1; id <= 3; ++id) cluster.restart(id);
  const uint64_t next = cluster.settle();
  cluster.run(100);
  EXPECT_GT(cluster.at(next).term(), term);
  EXPECT_EQ(cluster.at(next).commit_index(), committed + 1) << "with the barrier of its term";
  EXPECT_EQ(cluster.at(next).configuration(), ConsensusCluster::configuration(3));
  EXPECT_EQ(cluster.violation(), "");
}

TEST(ConsensusCluster, HandsLeadershipOver) {
  ConsensusCluster cluster(3, 17);
  const uint64_t leads = cluster.settle();
  cluster.run(50);
  const uint64_t to = 1 + leads % 3;
  cluster.carry_out(leads, cluster.at(leads).transfer(to, cluster.now_ms()));
  cluster.run(20);
  EXPECT_EQ(cluster.leader(), to);
  EXPECT_EQ(cluster.at(to).term(), 3u);
  EXPECT_EQ(cluster.log(to).back()->type, journal::EntryType::barrier);
  EXPECT_EQ(cluster.violation(), "");
}

// D27: entries on their way, disks that take a while, and words that are lost. The heir's first
// answer is of an entry before the last.
TEST(ConsensusCluster, HandsLeadershipOverUnderLoad) {
  int at_once = 0;
  constexpr int kSeeds = 40;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    ConsensusCluster cluster(
        3, seed, {.loss_percent = 10, .delay_ms_max = 4, .disk_ms_max = 8, .report_ms_max = 3});
    const uint64_t leads = cluster.settle(), to = 1 + leads % 3;
    for (int i = 0; i < 50; ++i) cluster.submit(leads), cluster.tick();
    for (int i = 0; i < 20; ++i) cluster.submit(leads);
    if (cluster.leader() != leads) continue;
    cluster.carry_out(leads, cluster.at(leads).transfer(to, cluster.now_ms()));
    cluster.run(140);
    at_once += cluster.leader() == to;
    EXPECT_EQ(cluster.violation(), "") << "seed " << seed;
  }
  EXPECT_GE(at_once, kSeeds * 9 / 10);
}

// A majority that consists of one that may lead and one that may not.
TEST(ConsensusCluster, GetsALeaderByTheVoteOfOneThatMayNotLead) {
  ConsensusCluster cluster(3, 19);
  const uint64_t leads = cluster.settle();
  cluster.run(50);
  const uint64_t voter = 1 + leads % 3, next = 1 + voter % 3;
  cluster.at(voter).set_may_lead(false);
  cluster.crash(leads);
  EXPECT_EQ(cluster.settle(), next);
  cluster.at(next).set_may_lead(false);
  cluster.run(1000);
  EXPECT_EQ(cluster.leader(), next) << "who leads goes on";
  EXPECT_EQ(cluster.violation(), "");
}

// What the seeds below demand at their end can fail.
TEST(ConsensusCluster, SaysWhoDoesNotRecover) {
  ConsensusCluster cluster(3, 29);
  const uint64_t leads = cluster.settle(), lacks = 1 + leads % 3;
  cluster.run(50);
  cluster.isolate(lacks);
  for (int i = 0; i < 10; ++i) cluster.submit(leads);
  cluster.run(50);
  for (uint64_t id = 1; id <= 3; ++id)
    if (id != lacks) cluster.compact(id, cluster.committed());
  EXPECT_THAT(cluster.recover(), HasSubstr("node " + std::to_string(lacks) + " does not catch up"));
  for (uint64_t id = 1; id <= 3; ++id) cluster.at(id).set_may_lead(false);
  cluster.isolate(leads);
  cluster.run(1000);
  EXPECT_EQ(cluster.recover(), "no leader within 10 s");
}

struct Reached {
  uint64_t terms = 0, committed = 0, rejections = 0, messages = 0;
};

// What breaks first; empty: nothing, and the cluster gets on once it is left alone.
std::string run_seed(uint64_t seed, int64_t ms, Reached& reached) {
  Random random(seed * 7919);
  const uint64_t nodes = random.one_in(2) ? 3 : 5;
  ConsensusCluster cluster(nodes, seed,
                           {.loss_percent = static_cast<uint32_t>(random.below(20)),
                            .duplicate_percent = static_cast<uint32_t>(random.below(20)),
                            .delay_ms_max = static_cast<uint32_t>(1 + random.below(20)),
                            .disk_ms_max = static_cast<uint32_t>(random.below(30)),
                            .report_ms_max = static_cast<uint32_t>(random.below(10))});
  for (int64_t i = 0; i < ms && cluster.violation().empty(); ++i) {
    cluster.tick();
    const uint64_t node = 1 + random.below(nodes);
    if (const uint64_t leads = cluster.leader(); leads && random.one_in(2)) cluster.submit(leads);
    if (cluster.is_up(node) && random.one_in(4)) cluster.submit(node);
    if (random.one_in(100)) cluster.cut(node, 1 + random.below(nodes));
    if (random.one_in(400)) cluster.isolate(node);
    if (random.one_in(300)) cluster.heal();
    if (random.one_in(50)) cluster.hold_disk(node, random.one_in(2));
    if (random.one_in(200)) cluster.is_up(node) ? cluster.crash(node) : cluster.restart(node);
    if (cluster.is_up(node) && random.one_in(200))
      cluster.carry_out(node, cluster.at(node).transfer(0, cluster.now_ms()));
    if (cluster.is_up(node) && random.one_in(300))
      cluster.compact(node, cluster.committed_on_all_disks());
  }
  if (!cluster.violation().empty()) return cluster.violation();
  if (std::string broken = cluster.recover(); !broken.empty()) return broken;
  reached.terms += cluster.at(cluster.leader()).term();
  reached.committed += cluster.committed();
  reached.rejections += cluster.rejections();
  reached.messages += cluster.messages_sent();
  return {};
}

TEST(ConsensusRandom, AgreesUnderFaults) {
  const uint64_t only = test_support::number_from("CASBOOK_SEED", 0);
  const uint64_t first = test_support::first_seed();
  const uint64_t seeds = only ? 1 : test_support::number_from("CASBOOK_CONSENSUS_SEEDS", 200);
  Reached reached;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const std::string broken = run_seed(seed, 3000, reached);
    ASSERT_EQ(broken, "") << "CASBOOK_SEED=" << seed;
  }
  std::printf("%lu terms, %lu entries committed, %lu of %lu messages rejections\n", reached.terms,
              reached.committed, reached.rejections, reached.messages);
  if (only) return;
  EXPECT_GT(reached.terms, 3 * seeds);
  EXPECT_GT(reached.committed, 100 * seeds);
  EXPECT_GT(reached.rejections, seeds);
}

// Broken rules that show in some seed.
class ConsensusMutants : public testing::TestWithParam<Mutant> {};
TEST_P(ConsensusMutants, AreSeenByChance) {
  base::probes.mutant = GetParam();
  std::string broken;
  Reached reached;
  for (uint64_t seed = 1; seed <= 200 && broken.empty(); ++seed)
    broken = run_seed(seed, 3000, reached);
  base::probes.mutant = Mutant::none;
  std::printf("%s\n", broken.c_str());
  EXPECT_NE(broken, "");
}
INSTANTIATE_TEST_SUITE_P(All, ConsensusMutants,
                         testing::Values(Mutant::consensus_commit_falls,
                                         Mutant::consensus_version_dropped),
                         [](const auto& given) { return std::string(mutant_name(given.param)); });

}  // namespace
}  // namespace casbook::test::raft_consensus_cluster_test
