// Removes or replaces the file of a served book while payers have it open and its daemon is
// running, paused or killed. Afterwards, the book with that name must contain each payment that was
// acknowledged as durable exactly once. If the daemon survives, the same holds for payments that
// were acknowledged in memory.
#include <filesystem>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "crash/support/sparse_files.h"
#include "support/command.h"
#include "support/places.h"
#include "support/served_book.h"
#include "support/small_book.h"

namespace casbook::lost_file_crash_test {
namespace {

namespace fs = std::filesystem;
using namespace test_support;
using namespace std::chrono_literals;
using base::FaultPoint;
using testing::HasSubstr;

constexpr int64_t kLookNs = static_cast<int64_t>(kNameLookMs) * 1'000'000;

class LostFile : public testing::Test {
 protected:
  // A payer of this process, which is told of the memory only.
  struct Teller {
    explicit Teller(const ServedBook& served)
        : book(must(Book::attach(served.place().book, served.place().shm))),
          session(must(book.open_session(Level::memory))),
          clients(must(workload::Clients::find(book, kPayersMax))) {}
    Result<Receipt> pay() { return session.pay(clients.payment(kPayersMax - 1, number + 1)); }
    // Until the book has moved; when the last receipt was given.
    int64_t pay_until_moved() {
      int64_t last_ns = 0;
      for (;;) {
        const int64_t began = monotonic_ns();
        const auto receipt = pay();
        if (code_of(receipt) == Code::book_moved) return last_ns;
        if (receipt) ++number, last_ns = began;
        sleep_us(200);
      }
    }
    Book book;
    Session session;
    workload::Clients clients;
    uint64_t number = 0;
  };

  // A copy of the file as it is while payments go on; then more of them, and nobody is left.
  void copy_and_go_on(const std::string& aside) {
    DaemonProcess daemon(served_.place());
    ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
    copy_sparse_file(served_.place().arena_file(), aside);
    const uint64_t paid = served_.payers().durable_count();
    ASSERT_TRUE(await([&] { return served_.payers().durable_count() > paid + 20; }));
    daemon.kill();
    served_.payers().kill_all();
  }
  // All that this teller was told is in the book that has the name now.
  void expect_all_of(const Teller& teller) const {
    Book book = must(Book::attach(served_.place().book, served_.place().shm));
    const auto clients = must(workload::Clients::find(book, kPayersMax));
    for (uint64_t number = 1; number <= teller.number; ++number)
      EXPECT_TRUE(book.lookup(clients.payment(kPayersMax - 1, number).id())) << number;
  }

  ServedBook served_;
};

TEST_F(LostFile, IsRebuiltByTheRunningDaemonWithEveryAcknowledgedPayment) {
  DaemonProcess daemon(served_.place());
  ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
  Teller teller(served_);
  must(teller.pay()), ++teller.number;
  served_.lose_arena();
  const int64_t removed = monotonic_ns();
  EXPECT_LT(teller.pay_until_moved() - removed, 1'000'000'000) << "the gate is shut in a second";
  ASSERT_TRUE(await([&] {
    const auto book = Book::observe("b", served_.place().shm);
    return book && book->status().journal.files_lost == 1;
  })) << daemon.events();
  expect_all_of(teller);
  EXPECT_THAT(daemon.events(), HasSubstr("event=file_lost"));
  EXPECT_EQ(daemon.stop().exit_code, 0) << daemon.events();
  served_.expect_kept(ServedBook::End::stop);
}

TEST_F(LostFile, AcknowledgesNothingLaterThan100MsAfterItsRemoval) {
  std::optional<Teller> teller;
  {
    DaemonProcess daemon(served_.place());
    ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
    teller.emplace(served_);
    daemon.kill();
  }
  served_.lose_arena();
  const int64_t removed = monotonic_ns();
  DaemonProcess next(served_.place());
  EXPECT_LT(teller->pay_until_moved() - removed, kLookNs);
  ASSERT_TRUE(next.await_serving()) << next.events();
  EXPECT_EQ(code_of(teller->pay()), Code::book_moved);
  EXPECT_EQ(code_of(teller->session.pay(teller->clients.payment(0, 1), Level::durable, 1s)),
            Code::book_moved);
  EXPECT_EQ(next.stop().exit_code, 0) << next.events();
  served_.expect_kept(ServedBook::End::stop);
}

// The daemon dies on its way from the old file to the new one, in each crash window of
// lone_host.cc.
TEST_F(LostFile, IsRebuiltByTheNextDaemonAfterACrashDuringReplacement) {
  for (const FaultPoint point : {FaultPoint::lost_after_shut, FaultPoint::lost_after_drain}) {
    SCOPED_TRACE(base::fault_point_name(point));
    DaemonProcess daemon(served_.place(), {point, 1});
    ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
    served_.lose_arena();
    EXPECT_EQ(daemon.wait().exit_code, -1) << daemon.events();
    EXPECT_FALSE(fs::exists(served_.place().arena_file()));
    served_.expect_kept(ServedBook::End::kill);
    if (HasFatalFailure()) return;
  }
}

TEST_F(LostFile, AnEmptyReplacementMadeWhileTheDaemonIsPausedIsRecovered) {
  DaemonProcess daemon(served_.place());
  ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
  Teller teller(served_);
  must(teller.pay()), ++teller.number;
  daemon.signal(SIGSTOP);
  ASSERT_TRUE(await([&] { return daemon.is_stopped(); }));
  served_.lose_arena();
  teller.pay_until_moved();
  // As a script does that finds no book.
  CreateOptions options = small_options();
  options.directory = served_.place().shm;
  must(Book::create("b", options));
  daemon.signal(SIGCONT);
  ASSERT_TRUE(daemon.await_event("event=book_recovered")) << daemon.events();
  ASSERT_TRUE(await([&] {
    const auto book = Book::attach("b", options.directory);
    return book && book->status().journal.state == "serving";
  }));
  expect_all_of(teller);
  EXPECT_EQ(daemon.stop().exit_code, 0) << daemon.events();
  served_.expect_kept(ServedBook::End::stop);
}

TEST_F(LostFile, AForeignBookWithCommitsIsNotOverwritten) {
  DaemonProcess daemon(served_.place());
  ASSERT_TRUE(served_.pay_through(daemon)) << daemon.events();
  daemon.signal(SIGSTOP);
  ASSERT_TRUE(await([&] { return daemon.is_stopped(); }));
  served_.lose_arena();
  CreateOptions options = small_options();
  options.directory = served_.place().shm;
  {
    Book other = must(Book::create("b", options));
    must(must(other.open_session(Level::memory)).open_ledger("USD", 2));
  }
  daemon.signal(SIGCONT);
  const Ended ended = daemon.wait();
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_THAT(ended.err, HasSubstr("foreign_journal"));
  EXPECT_TRUE(must(Book::attach("b", options.directory)).find_ledger("USD")) << "it is untouched";
  must(Book::destroy("b", options.directory));
  served_.expect_kept(ServedBook::End::stop);
}

// A copy of the file that was put aside and back: what is durable since would be written over.
TEST_F(LostFile, AnOlderCopyIsRecoveredFromTheJournal) {
  const std::string aside = served_.place().shm + "/aside";
  copy_and_go_on(aside);
  if (HasFatalFailure()) return;
  fs::rename(aside, served_.place().arena_file());
  served_.expect_kept(ServedBook::End::stop);
}

// The same with payments into the copy, until its log is the longer one.
TEST_F(LostFile, AnOlderCopyWithNewPaymentsIsRecoveredFromTheJournal) {
  const std::string aside = served_.place().shm + "/aside";
  const auto last = [](const Book& book) { return book.position().lsn(); };
  copy_and_go_on(aside);
  if (HasFatalFailure()) return;
  const uint64_t end = last(must(Book::observe("b", served_.place().shm)));
  fs::rename(aside, served_.place().arena_file());
  {
    Teller teller(served_);
    while (last(teller.book) <= end + 10) must(teller.pay()), ++teller.number;
  }
  served_.expect_kept(ServedBook::End::stop);
}

TEST(DestroyDies, BeforeRemovalLeavesAQuarantinedBookThatCanBeReopened) {
  const CommandBench bench(instrumented_command_path());
  ASSERT_EQ(bench.run({"create", "b", "--accounts", "64", "--records", "256"}).exit_code, 0);
  EXPECT_EQ(Started(bench.program(), bench.words({"destroy", "b"}),
                    {"CASBOOK_FAULT=destroy_before_remove"})
                .wait()
                .exit_code,
            -1);
  const Words ledger{"ledger", "open", "b", "CZK", "--scale", "2"};
  EXPECT_EQ(bench.run(ledger).exit_code, 1);
  EXPECT_EQ(bench.run({"quarantine", "b", "off"}).exit_code, 0);
  EXPECT_EQ(bench.run(ledger).exit_code, 0);
  EXPECT_EQ(bench.run({"destroy", "b"}).exit_code, 0);
  EXPECT_EQ(bench.run(ledger).exit_code, 3);
}

}  // namespace
}  // namespace casbook::lost_file_crash_test
