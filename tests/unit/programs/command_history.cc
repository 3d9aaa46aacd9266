// Tests that statements, old balances and old payments are read from the journal and its archive,
// or else refused.
#include <fstream>

#include "history/book_history.h"
#include "support/command_lines.h"
#include "support/daemon_process.h"
#include "support/places.h"
#include "support/small_book.h"

namespace casbook::command_past_test {
namespace {

using namespace test_support;
using testing::HasSubstr;
namespace fs = std::filesystem;

class CommandHistory : public testing::Test {
 protected:
  void begin() {
    serve();
    run("ledger open b EUR --scale 0");
    for (const std::string id : {"bank", "shop"})
      run("account open b " + id + " --ledger EUR --min-available none");
  }
  void serve() { ASSERT_TRUE(daemon_.emplace(place_).await_serving()) << daemon_->events(); }
  void stop() { ASSERT_EQ(daemon_->stop().exit_code, 0) << daemon_->events(); }
  // Each round takes a checkpoint, empties the ring and begins a segment.
  void move_on(int rounds = 2) {
    while (rounds-- > 0) stop(), fs::remove(place_.arena_file()), serve();
  }
  void resize(const std::string& limits) { stop(), run("resize b " + limits), serve(); }
  Ended run(const std::string& line, int exit_code = 0) { return type_in(bench_, line, exit_code); }
  // Returns its time, which no other record of the test has.
  std::string pay(int amount, const std::string& more = {}) {
    const auto await_tick = [] {
      const int64_t now = base::wall_clock_ms();
      await([&] { return base::wall_clock_ms() > now + 1; });
    };
    await_tick();
    const Ended paid = run(order(amount) + more);
    await_tick();
    return fields_of(paid, "time");
  }
  static std::string order(int amount) {
    const std::string text = std::to_string(amount);
    return "pay b --debit bank --credit shop --ledger EUR --durable --timeout 25s --id p" + text +
           " --amount " + text + " ";
  }
  std::string statement(const std::string& period = {}) {
    return fields_of(run("statement b shop " + period), "payment balance");
  }
  bool has_first_segment() const {
    return fs::exists(place_.journal + "/segment-00000000000000000001");
  }
  std::string archive() const { return place_.journal + "/archive"; }
  std::vector<fs::path> files() const {
    std::vector<fs::path> all(fs::directory_iterator(archive()), {});
    std::ranges::sort(all);
    return all;
  }

  CommandBench bench_{instrumented_command_path()};
  DiskDirectory disk_;
  DaemonPlace place_{
      .program = bench_.program(),
      .shm = bench_.directory(),
      .journal = disk_.path() + "/journal",
      .limits = split_words("--accounts 8 --payments 200 --sessions 4 --records 256")};
  std::optional<DaemonProcess> daemon_;
};

TEST_F(CommandHistory, OutlivesTheRingTheSegmentsAndAResize) {
  begin();
  const std::string first = pay(1), second = pay(2, "--reference =rent");
  const std::string position = fields_of(run("payment show b p2"), "position");
  move_on();
  EXPECT_FALSE(has_first_segment());
  pay(4);
  resize("--accounts 5000 --ledgers 9");
  run("account open b late --ledger EUR");
  const std::string last = pay(8);
  EXPECT_EQ(statement(), "0; p1 1; p2 3; p4 7; p8 15; 15");
  EXPECT_EQ(statement("--from " + second + " --to " + last), "1; p2 3; p4 7; 7");
  EXPECT_EQ(statement("--to 2001-01-01"), "0; 0");
  EXPECT_EQ(statement("--from 2999-01-01"), "15; 15");
  EXPECT_THAT(run("statement b bank --csv").out, HasSubstr(",payment,p2,-2,-3,-3,0,shop,'=rent,"));
  EXPECT_THAT(bench_.run({"statement", "b", "shop"}).out, testing::ContainsRegex("closing +15"));
  EXPECT_EQ(fields_of(run("account list b --at " + first), "account available"), "bank -1; shop 1");
  EXPECT_EQ(fields_of(run("balance b shop --at " + position), "available"), "3");
  EXPECT_EQ(fields_of(run("balance b shop --at " + last.substr(0, 10)), "available"), "15");
  EXPECT_EQ(fields_of(run("payment search b --reference RENT"), "id"), "p2");
  run("health b");
  stop();
  run("health b", 1);
  EXPECT_EQ(fields_of(run("journal verify " + place_.journal), "gaps"), "[]");
  run("statement b shop --from 2026-02-01 --to 2026-01-01", 2);
}

TEST_F(CommandHistory, ShowsAndRefundsAPaymentWhoseIdIsOnDisk) {
  begin();
  const std::string token = fields_of(run("lease acquire b night --ttl 1h"), "token");
  pay(50, "--reference invoice-7 --lease night --token " + token);
  {
    Book book = must(Book::attach("b", place_.shm));
    Session session = must(book.open_session(Level::memory));
    // These IDs fill the table several times.
    for (uint64_t id = 1; id <= 1000; ++id)
      ASSERT_TRUE(await([&] {
        return static_cast<bool>(
            session.pay(Payment(payment_id(id)).debit({0, 0}, 1).credit({1, 0}, 1)));
      }));
    ASSERT_LT(book.status().payment_entries_max, 1000u);
  }
  resize("--accounts 900 --payments 20000");
  EXPECT_EQ(fields_of(run("refund b p50 --id r1 --amount 20"), "postings/0/amount"), "20");
  move_on(1);
  EXPECT_EQ(fields_of(run("refund b p50 --id r2 --amount 31", 1), "outcome"), "refund_exceeded");
  EXPECT_EQ(
      fields_of(
          run("payment show b p50"),
          "reference leases/0/lease postings/1/account postings/1/amount postings/1/refunded"),
      "invoice-7 night shop 50 20");
  EXPECT_EQ(fields_of(run("payment show b p50 --recent"), "outcome"), "executed");
  run("payment forget-refunds b --before " + fields_of(run("payment show b r1"), "position"));
  EXPECT_EQ(fields_of(run("refund b p50 --id r3", 4), "outcome"), "payment_too_old");
}

TEST_F(CommandHistory, AfterADropReportsTheMissingRecords) {
  begin();
  const std::string first = pay(1);
  move_on();
  const std::string second = pay(2);
  run("journal drop-history b --yes --before " + second);
  move_on();
  EXPECT_THAT(run("statement b shop --from " + first, 1).err, HasSubstr("drop-history"));
  EXPECT_EQ(fields_of(run("account list b --at " + first, 1), "outcome"), "past_missing");
  EXPECT_THAT(run("statement b shop --from 2020-01-01", 1).err,
              HasSubstr("missing the records 1 to"));
  EXPECT_EQ(fields_of(run("statement b shop --from " + second), "payment balance"), "1; p2 3; 3");
  EXPECT_THAT(fields_of(run("payment show b p1"), "record_missing"), HasSubstr("past_missing"));
}

TEST_F(CommandHistory, AnswersOnBothSidesOfAMissingFileAndNotAcrossIt) {
  begin();
  pay(1);
  run("account open b other --ledger EUR");
  const std::string before = pay(2);
  run("pay b --id other --debit bank=1 --credit other=1");
  move_on(1);
  const std::string lost = pay(4);
  move_on(1);
  pay(8);
  const std::string behind = pay(16);
  move_on();
  const fs::path file = files().at(1);
  std::fstream(file).seekp(4096 + 40) << "damage";
  EXPECT_THAT(run("statement b shop", 3).err, HasSubstr(file.filename()));
  run("journal verify " + place_.journal, 3);
  fs::remove(file);
  EXPECT_EQ(statement("--to " + before), "0; p1 1; 1");
  EXPECT_EQ(fields_of(run("balance b shop --at " + before), "available"), "3");
  EXPECT_EQ(statement("--from " + behind), "15; p16 31; 31");
  for (const std::string& asked :
       {"statement b shop --from " + before, "statement b shop --from " + lost,
        "balance b shop --at " + lost})
    EXPECT_EQ(fields_of(run(asked, 1), "kind outcome"), "past_missing");
  stop();
  EXPECT_EQ(run("journal verify " + place_.journal).object()["gaps"].size(), 1u);
}

TEST_F(CommandHistory, AnArchiveThatFailsKeepsTheSegmentsAndStopsNoPayment) {
  begin();
  fs::remove(archive());
  fs::create_symlink(disk_.path() + "/unmounted", archive());
  pay(1);
  move_on();
  pay(2);
  run("checkpoint b");
  EXPECT_THAT(run("health b", 1).out, HasSubstr("archive_failed"));
  EXPECT_TRUE(has_first_segment());
  stop();
  run("resize b --accounts 99", 3);
  fs::create_directory(disk_.path() + "/unmounted");
  run("resize b --accounts 99");
  EXPECT_EQ(statement(), "0; p1 1; p2 3; 3");
}

TEST_F(CommandHistory, ARestoredBookHasItsOwnHistoryAndRefusesDiscardedFiles) {
  begin();
  pay(1);
  run("backup b " + disk_.path() + "/backup");
  const std::string second = pay(2);
  pay(4);
  stop();
  const fs::path given_up = files().back();
  const auto restore = [&](const std::string& from, const std::string& to) {
    fs::remove(place_.arena_file());
    place_.journal = disk_.path() + to;
    run("restore " + disk_.path() + from + " --dir " + place_.journal);
    serve(), pay(8), stop();
  };
  restore("/backup", "/one");
  EXPECT_EQ(statement(), "0; p1 1; p8 9; 9");
  restore("/journal --until " + second, "/two");
  EXPECT_EQ(statement(), "0; p1 1; p2 3; p8 11; 11");
  fs::copy(given_up, archive());
  EXPECT_THAT(run("statement b shop", 3).err, HasSubstr(given_up.filename()));
}

TEST_F(CommandHistory, AnUpgradeKeepsTheHistoryAndTheFirstAnswers) {
  const std::string tar = "tar -xzf " + project_path("tests/stored/stopped.tar.gz") + " -C ";
  ASSERT_EQ(std::system((tar + place_.shm).c_str()), 0);
  place_.book = "stopped", place_.journal = place_.shm + "/journal-stopped";
  serve();
  EXPECT_EQ(fields_of(run("statement stopped kyoto"), "payment balance"), "0; yen 300; 300");
  const std::string again =
      "pay stopped --id yen --debit tokyo --credit kyoto --amount 300 --ledger JPY";
  EXPECT_EQ(fields_of(run(again), "replayed"), "true");
  EXPECT_THAT(run(again + " --time 2026-01-02", 4).err,
              HasSubstr("time: first none, now 2026-01-02"));
}

TEST_F(CommandHistory, AReaderContinuesWhenItsSegmentsAreArchivedAndRemoved) {
  begin();
  pay(1);
  daemon_->kill();
  run("pay b --id lost --debit bank=9 --credit shop=9 --memory");
  EXPECT_THAT(run("statement b shop", 4).err, HasSubstr("--memory"));
  EXPECT_EQ(fields_of(run("statement b shop --memory"), "payment balance"), "0; p1 1; 1");
  fs::remove(place_.arena_file());
  serve();
  history::BookHistory reader = must(history::BookHistory::open("b", place_.shm));
  for (const int amount : {2, 4}) pay(amount), run("checkpoint b");
  ASSERT_FALSE(has_first_segment());
  int payments = 0;
  must(reader.read_records(reader.unbroken(), [&](const LogRecord& record) {
    payments += record.kind == RecordKind::payment;
    return true;
  }));
  EXPECT_EQ(payments, 1);
}

TEST(HistoryCut, AClockThatWasWrongForAMomentMovesNoOtherRecord) {
  constexpr int64_t kHour = 3'600'000;
  SmallBook small;
  const Account shop = small.open("shop");
  const int64_t start = base::wall_clock_ms();
  for (const int64_t hours : {0, 9000, 0, 0, 0, 0, 2, 2, 2, 2, -9000, 2}) {
    base::injected_clock.wall_offset_ms = hours * kHour;
    small.fund(shop, 1);
  }
  history::BookHistory reader = must(history::BookHistory::open("book", small.directory.path()));
  const uint64_t cut = must(reader.find_cut(start + kHour));
  EXPECT_EQ(must(reader.read_balances({&shop, 1}, cut)).accounts.at(0).available, 6);
}

}  // namespace
}  // namespace casbook::command_past_test
