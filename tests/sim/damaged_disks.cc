// Hosts that start with flipped bits on their disks (replication/node/PROTOCOL.md, section 24).
#include <gtest/gtest.h>

#include <algorithm>

#include "journal/checkpoint.h"
#include "log/durable.h"
#include "sim/support/sim_scene.h"
#include "sim/support/sim_stopped_disk.h"
#include "support/hunt.h"
#include "support/twin.h"

namespace casbook::test::damaged_disks_test {
namespace {

constexpr uint64_t kHeaderBits = 8 * sizeof(journal::EntryHeader);

class DamageScene : public SimScene {
 public:
  explicit DamageScene(SimBug bug = SimBug::none) : SimScene({.is_compacting = true, .bug = bug}) {
    for (const auto& host : nodes_) holds_.push_back(host->holds().hold());
    run_for(kSimSecond);
  }

  // Damages a durable entry on the second host, or its segment's header. Only the first host has
  // that entry too, and stays down. Returns whether the two others elect a leader.
  bool elects_without_the_intact_copy(bool damages_segment_header) {
    third_.lose_power();
    const uint64_t index = last_index(first_) + 1;
    // This is too quick for the commit index to reach the file `runs`, which would reveal a loss.
    pay(first_, 10, 1, 2 * kSimMs);
    EXPECT_GT(truth_.committed_index(), index);
    first_.lose_power();
    second_.lose_power();
    StoppedDisk disk(second_);
    if (damages_segment_header)
      disk.flip_in_segment_header(disk.entry(index).segment, 0);
    else
      disk.flip_in_body(disk.entry(index), 0);
    second_.start();
    third_.start();
    const bool has_leader = run_until([&] { return leader() != nullptr; }, 3);
    run_for(100 * kSimMs);
    return has_leader;
  }

  // Does the same with the second host's very last entry, where `bit` counts from its header.
  bool elects_without_the_last_entry(uint64_t bit) {
    third_.lose_power();
    const uint64_t index = truth_.committed_index() + 1;
    pay(first_, 1, 1);
    EXPECT_TRUE(run_until([&] { return truth_.committed_index() == index; }, 1));
    stop_all();
    StoppedDisk disk(second_);
    EXPECT_FALSE(disk.entry(index).is_known_synced);
    if (bit < kHeaderBits)
      disk.flip_in_header(disk.entry(index), bit);
    else
      disk.flip_in_body(disk.entry(index), bit - kHeaderBits);
    third_.start();
    for (int starts = 0; starts < 2 && !leader(); ++starts) {
      second_.lose_power();
      second_.start();
      run_for(2 * kSimSecond);
    }
    return leader() != nullptr;
  }

 protected:
  // Returns whether so many more payments became durable.
  bool pay_durably(int payments) {
    if (!run_until([&] { return leader() != nullptr; }, 5)) return false;
    run_for(100 * kSimMs);
    const uint64_t end = leader()->book().next_lsn() + static_cast<uint64_t>(payments);
    pay(*leader(), payments, 1);
    run_for(300 * kSimMs);
    return leader() && log::durable_position(leader()->book().store()).lsn() + 1 >= end;
  }
  void stop_all() {
    for (const auto& host : nodes_) host->lose_power();
  }
  void start_all() {
    for (const auto& host : nodes_) host->start();
  }
  void expect_recovery() {
    ASSERT_TRUE(pay_durably(5)) << violation();
    const auto has_all = [](const auto& host) { return host->has_all_applied(); };
    ASSERT_TRUE(run_until([&] { return std::ranges::all_of(nodes_, has_all); }, 5)) << violation();
    for (const auto& host : nodes_)
      EXPECT_EQ(test_support::first_difference(leader()->book().store(), host->book().store()), "");
    EXPECT_EQ(violation(), "");
  }
  // Leaves entries on the first host alone, stops all hosts, and returns the last index.
  uint64_t leave_uncommitted_tail() {
    cut_off({first_.id()});
    pay(first_, 3, 100, 10 * kSimMs);
    run_for(20 * kSimMs);
    const uint64_t index = last_index(first_);
    EXPECT_GT(index, truth_.committed_index() + 10);
    stop_all();
    mend();
    return index;
  }
  void compact_logs() {
    holds_.clear();
    for (int i = 0; i < 20 && second_.term_at(2) != 0; ++i) ASSERT_TRUE(pay_durably(70));
    ASSERT_EQ(second_.term_at(2), 0u);
    ASSERT_TRUE(pay_durably(5));
  }

  SimNode& first_ = *leader();
  SimNode& second_ = node(first_.id() % 3 + 1);
  SimNode& third_ = node(second_.id() % 3 + 1);

 private:
  std::vector<std::unique_ptr<journal::SegmentHolds::Hold>> holds_;
};

class DamagedDisk : public DamageScene, public testing::Test {};

TEST_F(DamagedDisk, OnEveryHostIsRepairedToTheSameBytesWithoutALeader) {
  ASSERT_TRUE(pay_durably(100));
  stop_all();
  std::vector<std::vector<std::byte>> intact;
  const std::string name = journal::segment_name(StoppedDisk(first_).entry(40).segment);
  for (const auto& host : nodes_) {
    intact.push_back(host->storage().content(name));
    StoppedDisk disk(*host);
    disk.flip_in_header(disk.entry(30 + host->id()), 160 * host->id());
    disk.flip_in_body(disk.entry(40 + host->id()), 0);
  }
  start_all();
  expect_recovery();
  for (const auto& host : nodes_) {
    EXPECT_EQ(host->repairs().mended, 2u);
    EXPECT_EQ(host->repairs().replaced, 0u);
    EXPECT_TRUE(host->storage().content(name) == intact[host->id() - 1]);
  }
}

TEST_F(DamagedDisk, KeepsItsHostFromVotingUntilTheEntryIsRepaired) {
  EXPECT_FALSE(elects_without_the_intact_copy(false));
  EXPECT_TRUE(second_.is_repairing());
  first_.start();
  expect_recovery();
  EXPECT_EQ(second_.repairs().mended, 1u);
}

TEST_F(DamagedDisk, IsNotReplacedByAShorterLog) {
  EXPECT_FALSE(elects_without_the_intact_copy(true));
  EXPECT_TRUE(second_.is_repairing());
  first_.start();
  expect_recovery();
  EXPECT_EQ(second_.repairs().replaced, 1u);
}

TEST_F(DamagedDisk, WaitsForTheEndOfAPartition) {
  ASSERT_TRUE(pay_durably(20));
  first_.kill();
  StoppedDisk disk(first_);
  disk.flip_in_body(disk.entry(20), 0);
  cut_off({first_.id()});
  first_.start();
  EXPECT_TRUE(pay_durably(20));
  EXPECT_TRUE(first_.is_repairing());
  mend();
  expect_recovery();
  EXPECT_EQ(first_.repairs().mended, 1u);
}

TEST_F(DamagedDisk, InAnUncommittedTailIsReplacedAfterAnElection) {
  leave_uncommitted_tail();
  StoppedDisk disk(first_);
  disk.flip_in_body(disk.entry(truth_.committed_index() + 1), 0);
  first_.start();
  second_.start();
  EXPECT_FALSE(run_until([&] { return first_.is_up(); }, 2));
  third_.start();
  expect_recovery();
  EXPECT_EQ(first_.repairs().replaced, 1u);
}

TEST_F(DamagedDisk, InTheLastUncommittedEntryIsCutOffAsATornTail) {
  const uint64_t last = leave_uncommitted_tail();
  StoppedDisk disk(first_);
  disk.flip_in_body(disk.entry(last), 0);
  start_all();
  ASSERT_TRUE(run_until([&] { return first_.is_up(); }, 1));
  EXPECT_EQ(last_index(first_), last - 1);
  expect_recovery();
}

TEST_F(DamagedDisk, InTheLastEntryIsCutOnceALaterLeaderLacksIt) {
  const uint64_t last = leave_uncommitted_tail();
  StoppedDisk disk(first_);
  disk.flip_in_body(disk.entry(last), 0);
  second_.start();
  third_.start();
  ASSERT_TRUE(pay_durably(5));
  third_.lose_power();
  first_.start();
  EXPECT_TRUE(run_until([&] { return first_.is_up(); }, 1));
  EXPECT_EQ(first_.repairs().cut, 1u);
  third_.start();
  expect_recovery();
}

TEST_F(DamagedDisk, DestroyedLastHeadersOnAMajorityAreRepairedFromTheIntactHost) {
  const uint64_t index = truth_.committed_index() + 1;
  pay(first_, 1, 1);
  const auto has_synced = [&](const auto& host) {
    return host->replicator().consensus().synced_index() == index;
  };
  ASSERT_TRUE(run_until([&] { return std::ranges::all_of(nodes_, has_synced); }, 1));
  stop_all();
  for (SimNode* const host : {&second_, &third_}) {
    StoppedDisk disk(*host);
    for (uint64_t bit = 0; bit < kHeaderBits; bit += 3) disk.flip_in_header(disk.entry(index), bit);
    host->start();
  }
  EXPECT_FALSE(run_until([&] { return second_.is_up() || third_.is_up(); }, 1));
  first_.start();
  expect_recovery();
  EXPECT_EQ(second_.repairs().mended + third_.repairs().mended, 2u);
}

class DamagedLastEntry : public DamageScene, public testing::TestWithParam<uint64_t> {};

TEST_P(DamagedLastEntry, KeepsItsHostFromVotingAcrossRestartsUntilItIsRepaired) {
  EXPECT_FALSE(elects_without_the_last_entry(GetParam()));
  EXPECT_TRUE(second_.is_repairing());
  first_.start();
  expect_recovery();
  EXPECT_EQ(second_.repairs().mended, 1u);
}

INSTANTIATE_TEST_SUITE_P(InEachPart, DamagedLastEntry,
                         testing::Values(8 * offsetof(journal::EntryHeader, index),
                                         8 * offsetof(journal::EntryHeader, term),
                                         8 * offsetof(journal::EntryHeader, checksum),
                                         kHeaderBits));

TEST_F(DamagedDisk, IsRepairedThroughAPowerLossAtAnyWrite) {
  ASSERT_TRUE(pay_durably(20));
  bool was_interrupted = true;
  uint64_t nth = 1;
  for (; was_interrupted && !HasFailure(); ++nth) {
    second_.lose_power();
    StoppedDisk disk(second_);
    const StoppedDisk::Entry& last = disk.entries().back();
    disk.flip_in_segment_header(last.segment, nth);
    second_.start();
    second_.storage().lose_power_at(nth);
    ASSERT_TRUE(run_until([&] { return second_.is_up() || !second_.is_powered(); }, 5)) << nth;
    was_interrupted = !second_.is_powered();
    second_.storage().lose_power_at(0);
    ASSERT_TRUE(run_until([&] { return second_.is_up(); }, 5)) << nth << violation();
    EXPECT_GE(last_index(second_), last.header.index) << nth;
    ASSERT_TRUE(run_until([&] { return second_.has_all_applied(); }, 5)) << nth << violation();
  }
  EXPECT_GT(nth, 10u);
  expect_recovery();
}

TEST_F(DamagedDisk, InTheNewestCheckpointNeedsNoOtherHost) {
  ASSERT_NO_FATAL_FAILURE(compact_logs());
  stop_all();
  StoppedDisk disk(second_);
  disk.flip_in_file(disk.list_checkpoints().front(), 200);
  const uint64_t next_lsn =
      journal::checkpoint_position(disk.list_checkpoints().front())->lsn() + 1;
  second_.start();
  EXPECT_TRUE(run_until([&] { return second_.book().next_lsn() == next_lsn; }, 1));
  start_all();
  expect_recovery();
  EXPECT_EQ(second_.repairs().replaced, 0u);
}

TEST_F(DamagedDisk, InAllCheckpointsIsReplacedByACopy) {
  ASSERT_NO_FATAL_FAILURE(compact_logs());
  second_.lose_power();
  StoppedDisk disk(second_);
  for (const std::string& name : disk.list_checkpoints()) disk.flip_in_file(name, 200);
  second_.start();
  expect_recovery();
  EXPECT_EQ(second_.repairs().replaced, 1u);
}

TEST_F(DamagedDisk, InOneCopyOfEachStateFileIsTolerated) {
  ASSERT_NO_FATAL_FAILURE(compact_logs());
  for (const uint64_t copy : {0, 1}) {
    SimNode& host = copy == 0 ? second_ : third_;
    const uint64_t term = host.replicator().rules().term();
    host.lose_power();
    StoppedDisk disk(host);
    for (const char* name : kSmallStateFiles)
      EXPECT_TRUE(disk.flip_in_copy(name, copy, 200)) << name;
    host.start();
    ASSERT_TRUE(host.is_up()) << violation();
    EXPECT_EQ(host.replicator().rules().term(), term);
    expect_recovery();
  }
}

void expect_lost_entry(SimBug bug, base::Mutant mutant, bool damages_segment_header) {
  const std::string found = hunt_in_child(100, [&] {
    base::probes.mutant = mutant;
    DamageScene scene(bug);
    scene.elects_without_the_intact_copy(damages_segment_header);
    return scene.violation();
  });
  EXPECT_NE(found.find("committed another entry"), std::string::npos) << found;
}

TEST(DamageMutant, ThatCutsItsLogAndVotesIsFound) {
  expect_lost_entry(SimBug::damage_cut_off, base::Mutant::none, false);
}

TEST(DamageMutant, ThatTakesItsLastEntryForTornIsFound) {
  const std::string found = hunt_in_child(100, [] {
    DamageScene scene(SimBug::damage_cut_off);
    scene.elects_without_the_last_entry(kHeaderBits);
    return scene.violation();
  });
  EXPECT_NE(found.find("committed another entry"), std::string::npos) << found;
}

TEST(DamageMutant, ThatInstallsAShorterLogIsFound) {
  expect_lost_entry(SimBug::none, base::Mutant::copy_installed_unruled, true);
}

}  // namespace
}  // namespace casbook::test::damaged_disks_test
