// `casbook restore --until`: the book as it was at a chosen time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <casbook/casbook.h>

#include "support/daemon_process.h"
#include "support/places.h"

namespace casbook::command_restore_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

class RestoreUntil : public testing::Test {
 protected:
  void SetUp() override {
    // Payments that no caller waits for share an entry.
    serve("journal", "flush_interval = \"10s\"\n");
    run({"ledger", "open", "b", "EUR", "--scale", "0"});
    for (const char* id : {"bank", "shop"})
      run({"account", "open", "b", id, "--ledger", "EUR", "--min-available", "none"});
  }
  void serve(const std::string& journal, const std::string& more = {}) {
    daemon_.reset();
    (void)bench_.run({"destroy", "b"});
    const DaemonPlace place{.program = bench_.program(),
                            .shm = bench_.directory(),
                            .journal = disk_.path() + "/" + journal,
                            .more_config = more};
    place.write_config();
    ASSERT_TRUE(daemon_.emplace(place).await_serving()) << daemon_->events();
  }
  nlohmann::json run(Words words) {
    words.emplace_back("--json");
    const Ended ended = bench_.run(words);
    EXPECT_EQ(ended.exit_code, 0) << ended.out << ended.err;
    return ended.objects().empty() ? nlohmann::json() : ended.objects().back();
  }
  nlohmann::json pay(const std::string& id) {
    sleep_us(30'000);  // more than a step of the clock
    return run({"pay", "b", "--id", id, "--debit", "bank", "--credit", "shop", "--amount", "1",
                "--ledger", "EUR"});
  }
  Ended restore(const std::string& from, const std::string& to, const std::string& time) {
    return bench_.run({"restore", disk_.path() + "/" + from, "--dir", disk_.path() + "/" + to,
                       "--until", time, "--json"});
  }

  CommandBench bench_{instrumented_command_path()};
  DiskDirectory disk_;
  std::optional<DaemonProcess> daemon_;
};

TEST_F(RestoreUntil, HasThePaymentsUpToThatTimeWithTheirIds) {
  std::vector<std::string> times;
  for (int id = 1; id <= 4; ++id) {
    times.push_back(pay(std::to_string(id))["time"]);
    if (id == 2) run({"checkpoint", "b"});
  }
  daemon_->stop();
  times[3] = "2999-01-01";
  for (const size_t kept : {1u, 3u, 4u}) {
    const std::string last = std::to_string(kept);
    const Ended restored = restore("journal", last, times[kept - 1]);
    ASSERT_EQ(restored.exit_code, 0) << restored.out;
    EXPECT_EQ(restored.object()["source_ends_earlier"], kept == 4);
    serve(last);
    EXPECT_EQ(run({"balance", "b", "shop"})["available"], last);
    EXPECT_EQ(pay(last)["replayed"], true);
    EXPECT_EQ(pay(std::to_string(kept + 1))["replayed"], false);
    run({"fsck", "b"});
  }
}

TEST_F(RestoreUntil, BeginsAnIncarnationThatValidatesSavedPositions) {
  const auto position_in = [](const nlohmann::json& receipt) {
    return Position{std::stoull(receipt["position"].get<std::string>())};
  };
  const nlohmann::json first = pay("kept");
  const Position kept = position_in(first), lost = position_in(pay("lost"));
  const uint64_t parent = Book::observe("b", bench_.directory())->incarnation_of(kept);
  daemon_->stop();
  ASSERT_EQ(restore("journal", "restored", first["time"]).exit_code, 0);
  serve("restored");
  const Position own = position_in(pay("own"));

  const auto book = Book::observe("b", bench_.directory());
  const std::vector<Incarnation> ancestry = book->incarnations();
  ASSERT_EQ(ancestry.size(), 2u);
  EXPECT_EQ(ancestry[0].id, parent);
  EXPECT_EQ(ancestry[1].id, book->incarnation_of(own));
  EXPECT_TRUE(kept <= ancestry[1].after && ancestry[1].after < lost);
  EXPECT_TRUE(book->check_position(parent, kept));
  EXPECT_TRUE(book->check_position(ancestry[1].id, own));
  EXPECT_EQ(book->check_position(parent, lost).error().code, Code::undone);
  EXPECT_EQ(book->check_position(parent, own).error().code, Code::undone);
  EXPECT_EQ(book->check_position(0, own).error().code, Code::bad_argument);
}

TEST_F(RestoreUntil, ReportsTheRangeOfValidTimes) {
  run({"backup", "b", disk_.path() + "/backup"});
  run({"backup", "b", disk_.path() + "/recent", "--without-archive"});
  daemon_->stop();
  const auto said = [&](const char* from, const char* time) {
    const Ended ended = restore(from, "new", time);
    return ended.out + ended.err;
  };
  EXPECT_THAT(said("journal", "noon"), HasSubstr("--until: expected a time like"));
  EXPECT_THAT(said("journal", "2001-01-01"), HasSubstr("after the book's first record"));
  EXPECT_THAT(said("backup", "2001-01-01"), HasSubstr("after the book's first record"));
  EXPECT_THAT(said("recent", "2001-01-01"), HasSubstr("Z or later"));
}

}  // namespace
}  // namespace casbook::command_restore_test
