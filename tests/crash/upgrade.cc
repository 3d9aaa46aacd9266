// Tests that books and journals of release 0.1 (tests/stored/README.md) are upgraded to the current
// format without loss, even if the daemon dies at any step.
#include <fstream>

#include <gmock/gmock.h>

#include "api/core.h"
#include "daemon/serving/resize_request.h"
#include "support/daemon_process.h"
#include "support/places.h"
#include "support/small_book.h"

namespace casbook::upgrade_test {
namespace {

using namespace test_support;
using base::FaultPoint;
using nlohmann::json;
using testing::HasSubstr;
using testing::Not;
namespace fs = std::filesystem;

class Upgrade : public testing::Test {
 protected:
  void unpack(const std::string& book, const std::string& command) {
    daemon_.reset();
    bench_.emplace(instrumented_command_path());
    place_ = {.program = bench_->program(),
              .book = book,
              .shm = bench_->directory(),
              .journal = bench_->directory() + "/journal-" + book,
              .limits = {}};
    ASSERT_EQ(std::system(("cd " + place_.shm + " && " + command).c_str()), 0);
  }
  void unpack(const std::string& book) {
    unpack(book, "tar -xzf " + project_path("tests/stored/" + book + ".tar.gz"));
  }
  // Returns its events.
  std::string serve() {
    daemon_.emplace(place_);
    EXPECT_TRUE(daemon_->await_serving()) << daemon_->events();
    return daemon_->events();
  }
  void stop() { ASSERT_EQ(daemon_->stop().exit_code, 0) << daemon_->events(); }
  void lose_memory() {
    daemon_.reset();
    fs::remove(place_.arena_file());
  }
  Ended run(const Words& words) const { return bench_->run(words); }
  Ended resize() const { return run({"resize", place_.book, "--accounts", "500"}); }
  Book attach() const { return must(Book::attach(place_.book, place_.shm)); }
  std::shared_ptr<api::Core> core() const {
    return must(api::open_core(place_.shm, place_.book, arena::Access::read_write));
  }
  bool is_upgraded() const {
    const arena::FixedHeader header = core()->mapping->header();
    return header.format_version == 10 && header.geometry.id_buckets == 1;
  }
  static Payment payment(const Book& book, const std::string& id) {
    return Payment(payment_id(id))
        .debit(must(book.find_account(account_id("tokyo"))), 1)
        .credit(must(book.find_account(account_id("kyoto"))), 1);
  }
  Receipt pay(const std::string& id, Level level = Level::durable) const {
    Book book = attach();
    return must(must(book.open_session(Level::memory))
                    .pay(payment(book, id), level, std::chrono::seconds(20)));
  }

  void expect_answer(Words words, const json& expected) const {
    words.emplace_back("--json");
    const json answer = run(words).object();
    ASSERT_TRUE(answer.is_object()) << answer;
    for (const auto& field : expected.items())
      EXPECT_EQ(answer.value(field.key(), json()), field.value()) << json(words) << field.key();
  }
  void expect_sound() const {
    EXPECT_TRUE(is_upgraded());
    for (const char* check : {"fsck", "audit"}) EXPECT_EQ(run({check, place_.book}).exit_code, 0);
  }
  // Each payment is sent again, then each account and lease is shown, as release 0.1 answered.
  void expect_answers(const std::string& file) const {
    std::ifstream lines(place_.shm + "/" + file);
    int count = 0;
    for (std::string line; std::getline(lines, line); ++count) {
      json asked = json::parse(line);
      asked["answer"].erase("detail");
      // That release did not wait for the book's best level.
      if (asked["answer"].value("level", "") == "memory") asked["words"].push_back("--memory");
      expect_answer(asked["words"].get<Words>(), asked["answer"]);
    }
    EXPECT_GT(count, 15);
    expect_sound();
  }

  std::optional<CommandBench> bench_;
  DaemonPlace place_;
  std::optional<DaemonProcess> daemon_;
};

TEST_F(Upgrade, OfAJournalKeepsEverything) {
  for (const char* book : {"stopped", "killed"}) {
    unpack(book);
    lose_memory();
    EXPECT_THAT(serve(), HasSubstr("event=book_upgraded"));
    expect_answers("journal.answers");
    EXPECT_FALSE(pay("new").replayed);
    lose_memory();
    EXPECT_THAT(serve(), Not(HasSubstr("upgraded")));
    EXPECT_TRUE(pay("new").replayed);
    EXPECT_EQ(run({"journal", "verify", place_.journal}).exit_code, 0);
  }
}

TEST_F(Upgrade, OfAnArenaKeepsUnjournaledCommits) {
  for (const char* book : {"stopped", "killed"}) {
    unpack(book);
    EXPECT_THAT(serve(), HasSubstr("event=book_upgraded"));
    expect_answers("file.answers");
    lose_memory();
    serve();
    expect_answers("file.answers");
  }
}

TEST_F(Upgrade, OfAnArenaFullOfExpiredIdsKeepsAnswersAndTakesPayments) {
  unpack("aged");
  EXPECT_THAT(serve(), HasSubstr("event=book_upgraded"));
  expect_answers("file.answers");
  EXPECT_FALSE(pay("new").replayed);
}

TEST_F(Upgrade, IsFinishedByTheNextDaemonAfterACrashAtAnyStep) {
  for (const FaultPoint point :
       {FaultPoint::mark_after_claim, FaultPoint::checkpoint_before_rename,
        FaultPoint::resize_after_checkpoint, FaultPoint::resize_after_retire,
        FaultPoint::copy_marked, FaultPoint::copy_after_remove, FaultPoint::copy_after_move,
        FaultPoint::copy_before_unmark, FaultPoint::replace_before_rename,
        FaultPoint::serve_after_open}) {
    SCOPED_TRACE(base::fault_point_name(point));
    unpack("killed");
    ASSERT_FALSE(DaemonProcess(place_, Strike{.point = point, .nth = 1}).await_serving());
    serve();
    expect_answers("file.answers");
    EXPECT_FALSE(pay("new").replayed);
  }
}

TEST_F(Upgrade, EnablesFeaturesThatTheOldFormatRefuses) {
  unpack("killed");
  const auto try_all = [&] {
    Book book = attach();
    Session session = must(book.open_session(Level::memory));
    const Account tokyo = must(book.find_account(account_id("tokyo")));
    const Payment list[] = {payment(book, "first"), payment(book, "second")};
    return std::vector{
        code_of(session.pay_linked(list)),
        code_of(session.pay(payment(book, "third").reference("invoice 17"))),
        code_of(session.refund({payment_id("first")}, Payment(payment_id("back")))),
        code_of(session.hold(Payment(payment_id("kept")).debit(tokyo, 1), kHoldForever)),
        code_of(session.change_account(tokyo, {.frozen = Frozen::both}, {Level::memory})),
        code_of(session.try_acquire("shared", {.permits = 2})),
        code_of(session.try_acquire("valued", {.value = "job 12"}))};
  };
  const Position before = attach().position();
  EXPECT_THAT(try_all(), testing::Each(Code::format_older));
  EXPECT_EQ(attach().position(), before);
  serve();
  EXPECT_THAT(try_all(), testing::Each(kDone));
}

TEST_F(Upgrade, GivesNoReceiptInTheOldFile) {
  unpack("killed");
  Book old = attach();
  Session payer = must(old.open_session(Level::memory));
  const Payment late = payment(old, "late");
  const Receipt early = must(payer.pay(payment(old, "early")));
  daemon_.emplace(
      place_, Strike{.point = FaultPoint::resize_after_checkpoint, .nth = 1, .signal = SIGSTOP});
  ASSERT_TRUE(await([&] { return daemon_->is_stopped(); }));
  EXPECT_EQ(code_of(payer.pay(late)), Code::book_closed);
  daemon_->signal(SIGCONT);
  ASSERT_TRUE(daemon_->await_serving());
  EXPECT_EQ(code_of(payer.pay(late)), Code::book_moved);
  EXPECT_EQ(pay("early").position, early.position);
  EXPECT_FALSE(pay("late").replayed);
}

TEST_F(Upgrade, WaitsForASubscriberAndKeepsIt) {
  unpack("killed");
  Book old = attach();
  LogFollower auditor = must(old.follow("auditor", FullPolicy::refuse_payments));
  pay("unread", Level::memory);
  EXPECT_THAT(serve(), testing::ContainsRegex("event=book_not_upgraded.*auditor"));
  EXPECT_FALSE(is_upgraded());
  EXPECT_FALSE(pay("served as it is").replayed);
  while (must(auditor.next())) auditor.release();
  stop();
  EXPECT_THAT(serve(), HasSubstr("event=book_upgraded"));
  EXPECT_THAT(run({"status", "killed", "--json"}).out, HasSubstr("auditor"));
}

// The new checkpoint vanishes before it has its name.
TEST_F(Upgrade, ThatFailsKeepsServingAndCanBeRepeatedByTheCommand) {
  unpack("stopped");
  lose_memory();
  static std::string unfinished;
  unfinished = place_.journal + "/incoming.checkpoint.new";
  daemon_.emplace(place_, [] {
    base::probes.fault = [](FaultPoint point) {
      if (point == FaultPoint::checkpoint_before_rename) unlink(unfinished.c_str());
    };
  });
  ASSERT_TRUE(daemon_->await_serving()) << daemon_->events();
  EXPECT_THAT(daemon_->events(), HasSubstr("event=book_not_upgraded"));
  EXPECT_FALSE(pay("served as it is").replayed);
  stop();
  ASSERT_EQ(core()->mapping->header().format_version, 10u);
  expect_answer({"upgrade", "stopped"}, {{"former_format", 7}, {"format", 10}});
  expect_sound();
  EXPECT_THAT(serve(), HasSubstr("event=book_resumed"));
  EXPECT_TRUE(pay("served as it is").replayed);
}

TEST_F(Upgrade, DoesNotLiftAQuarantine) {
  unpack("killed");
  must(attach().set_quarantine(true));
  EXPECT_THAT(serve(), HasSubstr("event=book_not_upgraded"));
  EXPECT_EQ(run({"status", "killed", "--json"}).object().at("quarantined"), true);
}

TEST_F(Upgrade, IsSuggestedOnceByEachCommandOnAnOlderBook) {
  unpack("aged");
  const Words commands[] = {{"status", "aged", "--json"},
                            {"audit", "aged", "--json"},
                            {"account", "open", "aged", "new", "--ledger", "EUR", "--json"}};
  for (const Words& words : commands) {
    const Ended ended = run(words);
    EXPECT_EQ(ended.exit_code, 0);
    EXPECT_FALSE(ended.objects().empty());
    EXPECT_THAT(ended.err, HasSubstr("casbook upgrade aged"));
    EXPECT_EQ(std::ranges::count(ended.err, '\n'), 1);
  }
  EXPECT_EQ(run({"upgrade", "aged"}).err, "");
  for (const Words& words : commands) EXPECT_EQ(run(words).err, "");
}

// A resize makes the file the only source of the book.
class ResizeOfAStoppedBook : public Upgrade {
 protected:
  void SetUp() override {
    unpack("stopped");
    serve();
    stop();
    fs::copy_file(place_.arena_file(), place_.shm + "/copy");
  }
  void put_copy_back() const { fs::rename(place_.shm + "/copy", place_.arena_file()); }
};

TEST_F(ResizeOfAStoppedBook, RefusesAnOlderCopyOfItsFile) {
  serve();
  pay("durable");
  daemon_.reset();
  put_copy_back();
  EXPECT_THAT(resize().err, HasSubstr("older copy"));
  serve();
  EXPECT_TRUE(pay("durable").replayed);
}

TEST_F(ResizeOfAStoppedBook, IsNotUndoneByACopyFromBeforeIt) {
  ASSERT_EQ(resize().exit_code, 0);
  ASSERT_EQ(resize().exit_code, 0) << "no daemon is needed in between";
  put_copy_back();
  serve();
  EXPECT_EQ(attach().status().accounts_max, 500u);
  expect_answers("file.answers");
}

TEST_F(ResizeOfAStoppedBook, RefusesADamagedFile) {
  const auto file = core();
  file->store.cell(file->tables.account(0)).word(book::kAvailable).lo.store_relaxed(5);
  EXPECT_THAT(resize().err, HasSubstr("damaged"));
  serve();
  expect_answers("file.answers");
}

TEST_F(ResizeOfAStoppedBook, ByRootLeavesTheJournalToItsUser) {
  const uid_t user = geteuid() + 1;
  if (chown(place_.journal.c_str(), user, getegid()) != 0)
    GTEST_SKIP() << "only root gives a file away";
  for (const auto& entry : fs::recursive_directory_iterator(place_.journal))
    ASSERT_EQ(chown(entry.path().c_str(), user, getegid()), 0);
  const Ended ended = resize();
  ASSERT_EQ(ended.exit_code, 0) << ended.err;
  for (const auto& entry : fs::recursive_directory_iterator(place_.journal)) {
    struct stat status{};
    ASSERT_EQ(stat(entry.path().c_str(), &status), 0);
    EXPECT_EQ(status.st_uid, user) << entry.path();
  }
}

// More books of that release, beside the repository.
class UpgradeOfSharedData : public Upgrade {
 protected:
  void SetUp() override {
    if (!fs::exists(data_)) GTEST_SKIP() << data_ << " is missing";
  }
  void expect_everything() const {
    const std::string& book = place_.book;
    for (int i = 1; i <= 40; ++i) {
      const int cents = 301 * i + 10;
      expect_answer({"pay", book, "--id", "order-" + book + "-" + std::to_string(i), "--debit",
                     "bank", "--credit", "customer-" + std::to_string(i % 6 + 1), "--ledger", "EUR",
                     "--amount", std::to_string(cents / 100) + "." + std::to_string(cents % 100)},
                    {{"replayed", true}, {"outcome", "executed"}});
    }
    std::ifstream lines(data_ + book + ".expected");
    int count = 0;
    for (std::string line; std::getline(lines, line) && line.ends_with('}'); ++count) {
      const json was = json::parse(line.substr(line.find('{')));
      if (was.contains("id"))
        expect_answer({"payment", "show", book, was["id"]},
                      {{"position", was["position"]}, {"time", was["time"]}});
      else
        expect_answer({"balance", book, was["account"]}, was);
    }
    EXPECT_EQ(count, 10);
    expect_answer({"payment", "show", book, "refused-1"}, {{"outcome", "insufficient_available"}});
    expect_answer({"account", "show", book, "customer-1"}, {{"min_available", "0.00"}});
    expect_answer({"account", "show", book, "gone"}, {{"closed", true}});
    expect_answer({"lease", "list", book}, {{"name", "nightly"}});
    expect_sound();
  }
  const std::string data_ = project_path("../shared/data/stored/");
};

TEST_F(UpgradeOfSharedData, KeepsEverythingOfAJournal) {
  for (const std::string book : {"stopped", "killed"}) {
    unpack(book, "tar -xJf " + data_ + "journal-" + book + ".tar.xz");
    EXPECT_THAT(serve(), HasSubstr("event=book_upgraded"));
    expect_everything();
  }
}

TEST_F(UpgradeOfSharedData, KeepsEverythingOfAFile) {
  unpack("mem", "xz -dc " + data_ + "casbook.mem.xz > casbook.mem");
  ASSERT_EQ(run({"upgrade", "mem"}).exit_code, 0);
  expect_everything();
}

}  // namespace
}  // namespace casbook::upgrade_test
