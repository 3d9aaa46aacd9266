// Tests `apply` on a host of a cluster during a leader change. The test acts as the daemon.
#include <atomic>
#include <filesystem>

#include <fcntl.h>
#include <gmock/gmock.h>

#include "arena/refusal_counts.h"
#include "support/cluster_book.h"
#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_apply_leader_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

class ApplyInACluster : public ApplyBook {
 protected:
  ApplyInACluster() : ApplyBook(command_path()) {}
  void SetUp() override {
    ApplyBook::SetUp();
    expect_done({"resize", "b", "--payments", "20000"});
    mapping_ = must(arena::attach(bench_.directory(), "b", arena::Access::read_write));
    book_ = must(Book::attach("b", bench_.directory()));
    announce_leading(store_.emplace(*mapping_), 1);
    log::publish_quorum(*store_, book_->position());
    log::publish_durable(*store_, book_->position());
    // A daemon lives, as far as sessions see. It acknowledges all that precedes the next payment.
    journal_.emplace(must(book_->follow(log::kJournalFollower, FullPolicy::drop_follower)));
    store_->control().journal.lo.initialise(7);
    daemon_ =
        std::jthread([this, before = book_->activity().payments](const std::stop_token& stop) {
          for (; !stop.stop_requested(); sleep_us(500)) {
            const Position last = log::last_position(*store_);
            if (book_->lookup(payment_id("row-0")) || book_->activity().payments != before) return;
            log::publish_quorum(*store_, last);
            log::publish_durable(*store_, last);
          }
        });
  }
  static std::string rows(int count) {
    std::string text = kApplyHeader;
    for (int i = 0; i < count; ++i) text += "row-" + std::to_string(i) + ",bank,bob,1.00,CZK\n";
    return text;
  }
  // Starts a file, and takes the lead away while it waits for a majority for its first rows.
  void start_into_an_election(const char* wait = "25s") {
    const uint64_t before = book_->activity().payments;
    running_.emplace(bench_.program(), words(rows(kRows), {"--wait", wait}));
    // The command reads the whole file first, which is slow under qemu.
    ASSERT_TRUE(await([&] { return book_->activity().payments > before; }, 60));
    replicate::announce_leader(*store_, {0, 0, ""});
    replicate::announce_leading_until(*store_, 1);
    majority_.emplace(*store_);
    const auto* refusals = arena::find_refusal_count(*mapping_, Code::not_leader);
    ASSERT_TRUE(await([&] { return refusals->load_relaxed() != 0; }));
  }

  static constexpr int kRows = 5000;  // more than it sends without a majority
  std::unique_ptr<arena::Mapping> mapping_;
  std::optional<commit::Store> store_;
  std::optional<Book> book_;
  std::optional<LogFollower> journal_;
  std::jthread daemon_;
  std::optional<Started> running_;
  std::optional<WillingMajority> majority_;
};

TEST_F(ApplyInACluster, WaitsThroughAnElectionThatThisHostWins) {
  ASSERT_NO_FATAL_FAILURE(start_into_an_election());
  announce_leading(*store_, 1);
  const Ended ended = running_->wait();
  EXPECT_EQ(ended.exit_code, 0) << ended.out << ended.err;
  EXPECT_EQ(ended.object().at("executed"), kRows);
}

TEST_F(ApplyInACluster, CountsTheExecutedRowsIfNoLeaderIsElected) {
  ASSERT_NO_FATAL_FAILURE(start_into_an_election("5s"));
  const Ended ended = running_->wait();
  EXPECT_EQ(ended.exit_code, 4);
  EXPECT_EQ(ended.object().at("refused"), 0);
  EXPECT_EQ(run({"balance", "b", "bob", "--memory", "--json"}).object().at("available"),
            ended.object().at("executed").dump() + ".00");
  EXPECT_THAT(ended.err, HasSubstr("knows of no leader"));
}

TEST_F(ApplyInACluster, ReportsNoRowAsExecutedWithoutAMajority) {
  const Ended ended = apply(rows(3), {"--wait", "100ms"});
  EXPECT_EQ(ended.exit_code, 4);
  EXPECT_EQ(ended.object().at("unanswered"), 3);
  EXPECT_THAT(apply(rows(3), {"--wait", "0s"}).err, HasSubstr("--wait: expected"));
}

TEST_F(ApplyInACluster, AFollowerWithoutALeaderSendsNothing) {
  announce_following(*store_, 2);
  replicate::announce_leader(*store_, {0, 0, ""});
  const Ended ended = apply(rows(3), {"--wait", "100ms"});
  EXPECT_EQ(ended.exit_code, 4);
  EXPECT_EQ(ended.object().at("outcome"), "not_leader");
  EXPECT_THAT(ended.err, HasSubstr("no leader"));
  EXPECT_EQ(rejects(), "");
}

TEST_F(ApplyInACluster, ABookIsNeverMissingWhileItsFileIsExchanged) {
  const std::string path = mapping_->path(), other = path + "2";
  std::filesystem::copy_file(path, other);
  std::atomic<int> left = 90;  // fewer than an attach has attempts
  const std::jthread daemon([&] {
    for (; left > 0; --left, sleep_us(2000))
      renameat2(AT_FDCWD, path.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE);
  });
  while (left > 0) {
    const auto book = Book::attach("b", bench_.directory());
    ASSERT_TRUE(book) << book.error().message();
  }
}

}  // namespace
}  // namespace casbook::command_apply_leader_test
