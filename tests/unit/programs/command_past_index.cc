// Tests that the index avoids a scan and never changes the result of a history query, whatever
// happens to the index.
#include <fstream>
#include <random>

#include "history/book_history.h"
#include "history/index/index.h"
#include "history/index/indexer.h"
#include "support/command_lines.h"
#include "support/daemon_process.h"
#include "support/places.h"
#include "support/small_book.h"

namespace casbook::command_past_index_test {
namespace {

using namespace test_support;
using testing::HasSubstr;
namespace fs = std::filesystem;

// A busy book is paid between "bank" and "shop". "quiet" has few records, of every kind.
class CommandPastIndex : public testing::Test {
 protected:
  void SetUp() override {
    serve();
    run("ledger open b EUR --scale 0");
    run("account open b bank shop --ledger EUR --min-available none");
    run("account open b quiet --ledger EUR --min-available 0");
  }
  void serve() { ASSERT_TRUE(daemon_.emplace(place_).await_serving()) << daemon_->events(); }
  void stop() { ASSERT_EQ(daemon_->stop().exit_code, 0) << daemon_->events(); }
  // Ends an archive file, and empties the ring.
  void reboot() {
    stop();
    fs::remove(place_.arena_file());
    serve();
  }
  Ended run(const std::string& line, int exit_code = 0) { return type_in(bench_, line, exit_code); }

  void pay_noise(uint64_t count) {
    Book book = must(Book::attach("b", place_.shm));
    Session session = must(book.open_session(Level::memory));
    const Account bank = must(book.find_account(account_id("bank")));
    const Account shop = must(book.find_account(account_id("shop")));
    for (uint64_t left = count; left > 0; --left)
      must(session.pay(Payment(payment_id(++noise_)).debit(bank, 1).credit(shop, 1),
                       left % 100 == 1 ? Level::durable : Level::memory, std::chrono::minutes(1)));
  }

  void play_round() {
    const std::string n = std::to_string(++rounds_);
    pay_noise(300);
    const Ended sale = run("pay b --debit bank=90 --credit quiet=90 --id sale" + n);
    moments_.push_back(fields_of(sale, "time"));
    run("hold place b --debit quiet --amount 20 --ttl 1h --id hold" + n);
    run("hold place b --debit quiet --amount 5 --ttl 1h --id voided" + n);
    pay_noise(200);
    run("hold capture b hold" + n + " --credit shop --id " + std::string(60, 'c') + n);
    run("hold void b voided" + n);
    run("pay b --debit quiet=99999 --credit shop=99999 --id refused" + n, 1);
    run("payment link b --pay a" + n + ",quiet,shop,3 --pay b" + n + ",shop,quiet,3");
    pay_noise(100);
    run("refund b sale" + n + " --amount 7 --id back" + n);
  }

  // Returns the output of questions of every kind.
  std::string ask_all() {
    std::string answers;
    const auto ask = [&](const std::string& line) {
      const Ended ended = bench_.run(split_words(line));
      answers += line + "\n" + std::to_string(ended.exit_code) + ended.out + ended.err;
    };
    ask("statement b quiet");
    ask("statement b shop");
    ask("payment search b --account quiet");
    for (size_t i = 0; i < moments_.size(); ++i) {
      ask("statement b quiet --from " + moments_[i]);
      ask("account list b --at " + moments_[i]);
      for (const std::string id : {"sale", "hold", "b"})
        ask("payment search b --id " + id + std::to_string(i + 1));
    }
    return answers;
  }
  void expect_same_answers_as_a_scan() {
    const std::string indexed = ask_all();
    fs::rename(index(), disk_.path() + "/aside");
    EXPECT_EQ(indexed, ask_all());
    fs::rename(disk_.path() + "/aside", index());
  }

  Result<uint64_t> update_index(uint64_t run_records = 150) {
    const auto core = must(api::open_core(place_.shm, "b", arena::Access::read_only));
    return history::update_index(
        std::make_shared<history::Catalog>(core),
        {.new_records_min = 1, .new_records_max = run_records, .chunk_records = 32});
  }
  // Returns how many records are read to find the last use of the ID.
  uint64_t count_reads_for(const std::string& id, std::optional<Code> expected = {}) {
    history::BookHistory reader = must(history::BookHistory::open("b", place_.shm));
    uint64_t reads = 0;
    const auto found = reader.find_last(payment_id(id), [&](const LogRecord& record) {
      ++reads;
      return record.payment.id == payment_id(id);
    });
    if (found)
      EXPECT_EQ(*found ? std::nullopt : std::optional(Code::payment_missing), expected) << id;
    else
      EXPECT_EQ(found.error().code, expected) << id;
    return reads;
  }
  std::string index() const { return history::index_path(place_.journal); }
  static std::vector<fs::path> list_files(const std::string& directory, const std::string& prefix) {
    std::vector<fs::path> files;
    std::error_code is_missing;
    for (const fs::path& path : fs::directory_iterator(directory, is_missing))
      if (path.filename().string().starts_with(prefix)) files.push_back(path);
    std::ranges::sort(files);
    return files;
  }
  std::vector<fs::path> list_runs() const { return list_files(index(), "run-"); }

  CommandBench bench_{instrumented_command_path()};
  DiskDirectory disk_;
  DaemonPlace place_{
      .program = bench_.program(),
      .shm = bench_.directory(),
      .journal = disk_.path() + "/journal",
      .limits = split_words("--accounts 8 --payments 90000 --sessions 4 --records 512")};
  std::optional<DaemonProcess> daemon_;
  std::vector<std::string> moments_;
  uint64_t noise_ = 0;
  uint64_t rounds_ = 0;
};

TEST_F(CommandPastIndex, GivesTheAnswersOfAScanFromArchiveJournalAndRingAndAfterAResize) {
  play_round();
  reboot();
  play_round();
  must(update_index());
  stop();
  run("resize b --accounts 5000 --ledgers 9");
  serve();
  play_round();
  must(update_index());
  play_round();
  EXPECT_THAT(ask_all(), HasSubstr("back4"));
  expect_same_answers_as_a_scan();
  EXPECT_GT(count_reads_for("sale1"), 600u) << "the last round is not indexed";
  must(update_index());
  EXPECT_LE(list_runs().size(), 8u);
  EXPECT_EQ(count_reads_for("sale1"), 2u) << "the sale and its refund";
  EXPECT_EQ(count_reads_for("refused2"), 1u);
  EXPECT_EQ(count_reads_for("never", Code::payment_missing), 0u);
}

TEST_F(CommandPastIndex, FindsEarlierBalancesInALargeRun) {
  play_round();
  pay_noise(13'000);
  play_round();
  must(update_index(1 << 20));
  expect_same_answers_as_a_scan();
  EXPECT_EQ(fields_of(run("balance b quiet --at " + moments_[1]), "available held"), "153 0");
}

TEST_F(CommandPastIndex, ThatIsDamagedIsReportedIgnoredAndRebuilt) {
  for (int i = 0; i < 2; ++i) play_round();
  must(update_index(1 << 20));
  const fs::path file = list_runs().at(0);
  for (uint64_t offset = 4096 + 99; offset < fs::file_size(file); offset += 4096)
    std::fstream(file).seekp(static_cast<std::streamoff>(offset)) << "damage";
  expect_same_answers_as_a_scan();
  EXPECT_THAT(run("journal verify " + place_.journal, 3).err, HasSubstr(file.filename()));
  pay_noise(3300);
  EXPECT_EQ(code_of(update_index(1100)), Code::damaged) << "a merge meets it";
  must(update_index(1000));
  run("journal verify " + place_.journal);
  EXPECT_EQ(count_reads_for("sale1"), 2u);
}

TEST_F(CommandPastIndex, OfAHistoryThatARestoreDiscardedIsNotUsed) {
  play_round();
  run("backup b " + disk_.path() + "/backup");
  pay_noise(500);
  must(update_index(1 << 20));
  stop();
  const std::string discarded = index();
  fs::remove(place_.arena_file());
  place_.journal = disk_.path() + "/restored";
  run("restore " + disk_.path() + "/backup --dir " + place_.journal);
  serve();
  play_round();
  fs::copy(discarded, index());
  const fs::path foreign = list_runs().at(0);
  expect_same_answers_as_a_scan();
  EXPECT_GT(count_reads_for("sale2"), 600u);
  must(update_index(1 << 20));
  EXPECT_FALSE(fs::exists(foreign));
  EXPECT_EQ(count_reads_for("sale2"), 2u);
}

TEST_F(CommandPastIndex, FollowsArchiveFilesThatGoAndComeBack) {
  for (int i = 0; i < 3; ++i) {
    play_round();
    reboot();
  }
  reboot();
  must(update_index());
  const fs::path file = list_files(history::archive_path(place_.journal), "records-").at(1);
  fs::rename(file, disk_.path() + "/file");
  expect_same_answers_as_a_scan();
  must(update_index());
  EXPECT_EQ(count_reads_for("sale2", Code::past_missing), 0u);
  EXPECT_EQ(count_reads_for("sale1"), 2u);
  fs::rename(disk_.path() + "/file", file);
  expect_same_answers_as_a_scan();
  must(update_index());
  EXPECT_EQ(count_reads_for("sale2"), 2u);
}

TEST_F(CommandPastIndex, IsWrittenByTheDaemonWhichReportsAFailureAndContinues) {
  std::ofstream(index()) << "a file is in the way";
  play_round();
  pay_noise(17'000);
  EXPECT_TRUE(await([&] { return run("health b").out.find("index_failed") != std::string::npos; }));
  play_round();
  fs::remove(index());
  run("checkpoint b");
  ASSERT_TRUE(await([&] { return !list_runs().empty(); }));
  EXPECT_TRUE(await([&] { return run("health b").out.find("index_failed") == std::string::npos; }));
  EXPECT_EQ(count_reads_for("sale1"), 2u);
  daemon_->kill();
  serve();
  pay_noise(17'000);
  ASSERT_TRUE(await([&] { return list_runs().size() == 2; }));
  stop();
  EXPECT_GE(run("journal verify " + place_.journal).object()["index"]["records"], 34'000);
  expect_same_answers_as_a_scan();
}

}  // namespace
}  // namespace casbook::command_past_index_test
