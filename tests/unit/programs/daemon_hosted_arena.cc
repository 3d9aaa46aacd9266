// The arena that a node serves while it is exchanged, sealed and left: metrics, checkpoints, and
// what the next daemon finds.
#include <atomic>
#include <cstring>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/stat.h>

#include "daemon/metrics/reporter.h"
#include "journal/directory_storage.h"
#include "maintenance/host/introduction.h"
#include "maintenance/rebuild/group_resize.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "support/child_process.h"
#include "support/cluster_book.h"
#include "support/faulty_storage.h"
#include "support/follower_rebuild.h"
#include "support/process_state.h"
#include "unit/support/web_client.h"

namespace casbook::daemon::daemon_hosted_arena_test {
namespace {

using namespace test_support;
using test::FaultyStorage;
using testing::HasSubstr;

// A leader's records in the journal of a node that has no arena yet.
class Hosted : public testing::Test {
 protected:
  Hosted() {
    config_.book = "book";
    config_.create.directory = directory_.path();
    config_.cluster.id = "test", config_.cluster.node = 2;
    config_.checkpoint = {.every_bytes = 0, .every = std::chrono::milliseconds(0)};
  }
  void write_journal(uint64_t from, uint64_t to) {
    write_segments(disk_, leader_.replica.mapping(), records_of(leader_.store(), from, to),
                   {.per_entry = 7, .per_segment = 30});
  }
  uint64_t end() const { return log::log_end(leader_.store()); }
  Position last() const { return leader_.book.book.position(); }
  HostedArena& host() { return host_.emplace(config_, disk_, state_); }
  static uint64_t role(const HostedArena& arena) {
    return arena.lines().replication->role.load_relaxed();
  }
  static constexpr auto kFollowing = static_cast<uint64_t>(arena::ReplicaRole::following);

  BusyLeader leader_;
  FaultyStorage disk_{1};
  ScratchDirectory directory_;
  Config config_;
  const journal::JournalState state_{.journal_id = kTestJournalId, .reserved_term = 9};
  std::optional<HostedArena> host_;
};

TEST_F(Hosted, MetricsAreOfTheArenaThatIsThereNow) {
  config_.metrics.address = "127.0.0.1:0";
  const auto reporter = must(Reporter::start(config_));
  write_journal(1, end());
  HostedArena& arena = host();
  const auto committed = [&] {
    return "casbook_committed_lsn{book=\"book\"} " + std::to_string(arena.end_lsn() - 1) + "\n";
  };
  for (uint64_t term = 5; term < 8; ++term) {
    must(arena.rebuild(last()));
    std::string text = get_page(reporter->port(), "/metrics");
    std::erase(text, '\r');
    EXPECT_THAT(text, HasSubstr(committed()));
    must(arena.promote(term, std::nullopt));
    arena.seal(term);
    text = get_page(reporter->port(), "/metrics");
    std::erase(text, '\r');
    EXPECT_THAT(text, HasSubstr(committed()));
  }
}

TEST_F(Hosted, AFileIsLostWhenItIsRemovedAndNotWhenItIsExchanged) {
  write_journal(1, end());
  HostedArena& arena = host();
  EXPECT_FALSE(arena.has_lost_file()) << "there is none yet";
  must(arena.rebuild(last()));
  EXPECT_FALSE(arena.has_lost_file());
  must(arena.promote(7, std::nullopt));
  arena.seal(7);
  must(arena.rebuild(last()));
  EXPECT_FALSE(arena.has_lost_file());
  Book attached = must(Book::attach("book", directory_.path()));
  std::filesystem::remove(directory_.path() + "/casbook.book");
  EXPECT_TRUE(arena.has_lost_file());
  count_lost_file("book", arena.served()->mapping());
  replicate::announce_retired(arena.served()->store());
  must(host().rebuild(last()));
  EXPECT_EQ(attached.status().journal.files_lost, 1u) << "who had it open is in the new file";
}

// A leader may be deposed before its book was opened for it: the book goes on following.
// Nothing is known to be committed when a node starts after a loss of power: the book is empty, and
// the records that come name cells of the log's tables. A larger table would put each id elsewhere.
TEST_F(Hosted, ABookHasTheShapeOfItsLogWhateverIsConfigured) {
  write_journal(1, end());
  const arena::Geometry& of_log = leader_.replica.mapping().geometry();
  config_.create.payments = 2 * of_log.payments;
  config_.create.accounts = 2 * of_log.accounts;
  for (const Position committed : {Position{}, last()}) {
    must(host().rebuild(committed));
    const arena::Geometry kept = host_->served()->shape().header.geometry;
    EXPECT_EQ(kept.payments, of_log.payments);
    EXPECT_EQ(kept.accounts, of_log.accounts);
    EXPECT_EQ(kept.hash_seed, of_log.hash_seed);
    host_.reset();
  }
}

// As in one large entry of a host alone: nothing is published in between.
TEST_F(Hosted, AppliesMoreThanItsRingHolds) {
  write_journal(1, end());
  must(host().rebuild(last()));
  for (const uint64_t to = end() + leader_.store().ring_slots(); end() < to;) {
    const uint64_t from = end();
    for (int i = 0; i < 20; ++i)
      must(leader_.book.session.set_limits(leader_.accounts[0], {.min_available = -i}));
    const raft::LogEntry entry = must(leader_.replica->take(from, 1 << 20));
    ASSERT_TRUE(host_->apply(entry) || host_->apply(entry));
  }
}

// The journal ends with an order to resize, and the arena right before it.
class HostedResize : public Hosted {
 protected:
  void SetUp() override {
    order_ = must(try_resize(config_, leader_.store(), {.accounts = 500}));
    auto records = records_of(leader_.store(), 1, end());
    const size_t before = records.size();
    const std::vector<std::byte> body = entry().body;
    std::memcpy(records.emplace_back(body.size() / 8).data(), body.data(), body.size());
    write_segments(disk_, leader_.replica.mapping(), records, {.per_entry = 1, .per_segment = 300});
    index_ = before + 1;
    must(host().rebuild(entry().last()));
    ASSERT_EQ(host_->served()->position(), last()) << "a replay ends in front of the order";
  }
  raft::LogEntry entry() const {
    return {.index = index_,
            .term = last().term(),
            .first_lsn = end(),
            .count = 1,
            .body = journal::encode_resize_order(order_, Position::of(last().term(), end()))};
  }

  journal::ResizeOrder order_{};
  uint64_t index_ = 0;
};

TEST_F(HostedResize, KeepsTheFoundingDigestAndTheSubscribers) {
  const uint64_t founding = digest_of(host_->served()->shape());
  Book book = must(Book::attach("book", directory_.path()));
  must(book.follow("auditor", FullPolicy::refuse_payments));
  must(host_->apply(entry()));
  must(host_->apply(entry()));  // a second time does nothing
  EXPECT_EQ(book.status().accounts_max, 500u);
  EXPECT_EQ(book.status().followers.size(), 2u);
  ASSERT_TRUE(must(host().attach()));
  EXPECT_EQ(digest_of(host_->served()->shape()), founding);
  const std::string name = journal::checkpoint_name(entry().last());
  EXPECT_EQ(must(journal::read_checkpoint_header(disk_, name)).format, 2u) << "release 0.1 reads 1";
}

TEST_F(HostedResize, IsNotJudgedByADigestOfTheLayoutBefore) {
  FaultyStorage other_disk{2};
  const auto log = must(raft::Log::open(other_disk, kTestJournalId, host_->served()->shape(), {},
                                        {.appender = {.segment_bytes = 1 << 16}}));
  const auto digest = host_->make_digest({.position = last(), .blocks = 32}, *log);
  must(host_->apply(entry()));
  EXPECT_EQ(host_->compare(digest, *log).answer.differing, transport::DigestAnswer::kNothing);
}

TEST_F(HostedResize, RefusesAnOrderThatItWouldLayOutOtherwise) {
  ++order_.layout_digest;
  EXPECT_EQ(code_of(host_->apply(entry())), Code::format_newer);
}

TEST_F(HostedResize, DoesNotLiftAQuarantine) {
  host_->quarantine(std::nullopt);
  EXPECT_EQ(code_of(host_->apply(entry())), Code::quarantined);
  EXPECT_FALSE(journal::has_resized_checkpoint(disk_));
}

TEST_F(Hosted, ASealOfATermThatWasNeverOpenedChangesNothing) {
  write_journal(1, end());
  HostedArena& arena = host();
  must(arena.rebuild(last()));
  arena.seal(7);
  EXPECT_EQ(role(arena), kFollowing);
  EXPECT_EQ(arena.served()->position(), last());
  must(arena.promote(7, std::nullopt));
  EXPECT_EQ(arena.served()->position().term(), 7u);
  EXPECT_EQ(role(arena), static_cast<uint64_t>(arena::ReplicaRole::leading));
  arena.seal(7);
  EXPECT_EQ(role(arena), static_cast<uint64_t>(arena::ReplicaRole::sealed));
}

TEST_F(Hosted, AConfiguredGroupWinsOverTheRecordedOne) {
  if (getuid() != 0) GTEST_SKIP() << "needs root to give a file to any group";
  write_journal(1, end());
  for (const gid_t group : {12345u, 12346u}) {
    config_.create.group = group;
    must(host().rebuild(last()));
    struct stat file;
    ASSERT_EQ(stat((directory_.path() + "/casbook.book").c_str(), &file), 0);
    EXPECT_EQ(file.st_gid, group);
  }
}

// Checkpoints are begun by another thread than the one that exchanges arenas.
TEST_F(Hosted, CheckpointsAreBegunWhileArenasAreExchanged) {
  write_journal(1, end());
  HostedArena& arena = host();
  arena.tie_to_log([this] { return end() - 1; }, nullptr);
  must(arena.rebuild(last()));
  mallopt(M_PERTURB, 0x5a);  // what was let go is not to be taken for what is there
  std::atomic<bool> is_over = false;
  std::jthread keeper([&] {
    while (!is_over) {
      arena.lines().journal->checkpoint_asked.add_relaxed(1);
      for (int i = 0; i < 100; ++i) arena.served()->look_after(0, false);
    }
  });
  for (int i = 0; i < 100; ++i) {
    must(arena.rebuild(last()));
    EXPECT_EQ(arena.served()->position(), last());
  }
  is_over = true;
  keeper.join();
  mallopt(M_PERTURB, 0);
  EXPECT_NE(must(disk_.list()).size(), 0u);
}

// What a majority has on disk may be ahead of this node's own disk, and a checkpoint is completed
// by records that it reads there.
TEST_F(Hosted, ACheckpointWaitsForTheJournalOfItsOwnNode) {
  const uint64_t part = 7 * 20;
  write_journal(1, part + 1);
  std::atomic<uint64_t> synced = part;
  HostedArena& arena = host();
  arena.tie_to_log([&] { return synced.load(); }, nullptr);
  must(arena.rebuild(must(leader_.replica->take(part, 1)).last()));
  ASSERT_EQ(arena.end_lsn(), part + 1);
  for (uint64_t lsn = part + 1; lsn < end();) {
    const raft::LogEntry entry = must(leader_.replica->take(lsn, 2000));
    must(arena.apply(entry));
    lsn += entry.count;
  }
  arena.tell_durable(last());
  const HostedArena::Lines lines = arena.lines();
  lines.journal->checkpoint_asked.add_relaxed(1);
  const auto answered = [&] { return lines.journal->checkpoint_answered.load_relaxed() != 0; };
  arena.served()->look_after(0, false);
  EXPECT_TRUE(await_asleep());
  EXPECT_FALSE(answered()) << "records that are not on this disk yet";
  for (const std::string& name : must(disk_.list()))
    if (journal::segment_number(name)) must(disk_.remove(name));
  write_journal(1, end());
  synced = end() - 1;
  EXPECT_TRUE(await(answered));
  EXPECT_EQ(lines.journal->checkpoint_failures.load_relaxed(), 0u);
  EXPECT_EQ(Position{lines.journal->checkpoint_position.load_relaxed()}, last());
}

// Segments of entries that the log still begins with stay: what they say besides records (who is in
// the cluster) is to be noted first.
class KeptSegments : public Hosted {
 protected:
  static constexpr uint64_t kBarriers = 2;
  KeptSegments() {
    write_all();
    host().tie_to_log([this] { return end() - 1; }, nullptr);
    must(host_->rebuild(last()));
  }
  ~KeptSegments() override { host_.reset(); }
  HostedArena& host() { return host_.emplace(config_, *journal_, state_); }
  void write_all() {
    for (const std::string& name : must(journal_->list()))
      if (journal::segment_number(name)) must(journal_->remove(name));
    write_segments(*journal_, leader_.replica.mapping(), records_of(leader_.store(), 1, end()),
                   {.per_entry = 7, .per_segment = 30, .barriers = kBarriers});
    before_ = segments().size();
  }
  std::vector<journal::Segment> segments() const {
    // A listing fails where a segment is removed under it.
    Result<std::vector<journal::Segment>> listed = Code::book_missing;
    await([&] {
      return static_cast<bool>(listed = journal::list_segments(*journal_, kTestJournalId));
    });
    return must(std::move(listed));
  }
  // That the log begins with.
  uint64_t base() const { return segments().front().header.first_index - 1; }
  void look(uint64_t log_base) {
    host_->served()->keep_segments(++looks_, log_base);
    EXPECT_TRUE(await_asleep());
  }
  // A look does nothing while the one before is at work, so a daemon repeats it.
  bool comes_to_base(uint64_t log_base) {
    return await([&] { return look(log_base), base() == log_base; });
  }
  void take_checkpoint() {
    const HostedArena::Lines lines = host_->lines();
    const uint64_t asked = lines.journal->checkpoint_asked.load_relaxed() + 1;
    lines.journal->checkpoint_asked.store_relaxed(asked);
    ASSERT_TRUE(await([&] {
      host_->served()->look_after(0, false);
      return lines.journal->checkpoint_answered.load_relaxed() == asked;
    }));
    ASSERT_EQ(lines.journal->checkpoint_failures.load_relaxed(), 0u);
  }
  // The second of two makes superfluous what lies before the first.
  void take_two_checkpoints() {
    host_->tell_durable(last());
    take_checkpoint();
    const uint64_t from = end();
    leader_.pay(3);
    must(host_->apply(must(leader_.replica->take(from, 4096))));
    write_all();
    host_->tell_durable(last());
    take_checkpoint();
  }

  // Only archived segments are removed, and an archive needs a real directory.
  ScratchDirectory journal_directory_;
  const std::unique_ptr<journal::DirectoryStorage> journal_ =
      must(journal::DirectoryStorage::open(journal_directory_.path()));
  uint64_t before_ = 0, looks_ = 0;
};

TEST_F(KeptSegments, WithoutACheckpointAreAll) {
  EXPECT_EQ(host_->served()->superfluous_index(), 0u);
  look(UINT64_MAX);
  EXPECT_EQ(segments().size(), before_);
  EXPECT_EQ(host_->served()->superfluous_index(), 0u);
}

TEST_F(KeptSegments, AreNotThoseThatTheLogForgot) {
  take_two_checkpoints();
  EXPECT_TRUE(await([this] { return host_->served()->superfluous_index() > kBarriers; }));
  EXPECT_EQ(segments().size(), before_) << "the log begins with them";
  const uint64_t superfluous = host_->served()->superfluous_index();
  EXPECT_TRUE(comes_to_base(kBarriers));
  look(superfluous - 1);
  EXPECT_LT(base(), superfluous);
  EXPECT_TRUE(comes_to_base(superfluous));
}

// A daemon that goes on with the arena that is there knows nothing of the log at first.
TEST_F(KeptSegments, AreAllWhileTheLogIsNotKnown) {
  take_two_checkpoints();
  host_.reset();
  ASSERT_TRUE(must(host().attach()));
  take_checkpoint();  // This tells the daemon what is archived.
  EXPECT_EQ(segments().size(), before_);
  EXPECT_GT(host_->served()->superfluous_index(), kBarriers);
  EXPECT_TRUE(comes_to_base(kBarriers));
}

// The rules of checkpoints come later than the arena that is gone on with.
TEST_F(KeptSegments, AreThoseThatSomebodyReads) {
  take_two_checkpoints();
  host_.reset();
  ASSERT_TRUE(must(host().attach()));
  journal::SegmentHolds holds;
  host_->tie_to_log({}, &holds);
  auto hold = holds.hold();
  take_checkpoint();
  look(UINT64_MAX);
  EXPECT_EQ(segments().size(), before_);
  hold.reset();
  EXPECT_TRUE(await([this] { return look(UINT64_MAX), base() > kBarriers; }));
  host_.reset();
}

// --- what the next daemon finds ---

class LeftArena : public Hosted {
 protected:
  LeftArena() {
    write_journal(1, end());
    must(host().rebuild(last()));
  }
  // Whether the next daemon goes on with it.
  bool is_gone_on_with() {
    host_.reset();
    return must(host().attach());
  }
};

TEST_F(LeftArena, OfAFollowerIsGoneOnWith) {
  EXPECT_TRUE(is_gone_on_with());
  EXPECT_EQ(host_->served()->position(), last());
}

TEST_F(LeftArena, OfAKilledLeaderIsNot) {
  must(host_->promote(7, std::nullopt));
  EXPECT_FALSE(is_gone_on_with());
}

TEST_F(LeftArena, OfASealedLeaderIsNot) {
  must(host_->promote(7, std::nullopt));
  host_->seal(7);
  EXPECT_FALSE(is_gone_on_with());
}

// A majority has all of it. That its node is deposed in the next moment changes nothing about that.
TEST_F(LeftArena, OfALeaderThatWasStoppedCleanlyIsGoneOnWith) {
  must(host_->promote(7, std::nullopt));
  const Position opened = host_->served()->position();
  host_->seal(7);
  host_->mark_clean();
  host_->seal(7);
  EXPECT_TRUE(is_gone_on_with());
  EXPECT_GE(host_->served()->position(), opened);
  must(host_->promote(8, std::nullopt));
  EXPECT_EQ(host_->served()->position().term(), 8u);
}

}  // namespace
}  // namespace casbook::daemon::daemon_hosted_arena_test
