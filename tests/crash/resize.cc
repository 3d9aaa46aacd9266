// Kills `resize` at each of its steps. Exactly one copy of the book must remain, and repeating the
// command must complete the resize.
#include <gmock/gmock.h>

#include "support/command_book.h"
#include "support/daemon_process.h"
#include "support/places.h"

namespace casbook::resize_crash_test {
namespace {

using namespace test_support;

int resize_until(const CommandBench& bench, const std::string& point) {
  return Started(bench.program(), bench.words({"resize", "b", "--accounts", "5000"}),
                 {"CASBOOK_FAULT=" + point})
      .wait()
      .exit_code;
}

class ResizeDies : public CommandBook {
 protected:
  ResizeDies() : CommandBook(instrumented_command_path()) {}
  void expect_book(int accounts) const {
    EXPECT_EQ(run({"status", "b", "--json"}).object().at("accounts_max"), accounts);
    EXPECT_EQ(available("alice"), "100.00");
    EXPECT_EQ(pay("fund", "bank", "alice", "100.00").object().at("replayed"), true);
    EXPECT_EQ(run({"audit", "b"}).exit_code, 0);
  }
};

TEST_F(ResizeDies, DuringTheCopyLeavesTheOldBookIntact) {
  for (const char* point :
       {"quarantine_before_seal", "create_after_file", "create_before_rename"}) {
    SCOPED_TRACE(point);
    ASSERT_EQ(resize_until(bench_, point), -1);
    expect_done({"quarantine", "b", "off"});
    expect_book(64);
  }
  expect_done({"resize", "b", "--accounts", "5000"});
  expect_book(5000);
}

TEST_F(ResizeDies, BeforeTheRenameIsCompletedByASecondResize) {
  ASSERT_EQ(resize_until(bench_, "replace_before_rename"), -1);
  EXPECT_NE(pay("p", "alice", "bob", "1").exit_code, 0) << "nobody pays into what is given up";
  expect_done({"resize", "b", "--accounts", "5000"});
  expect_book(5000);
}

// A book that a daemon keeps.
class ResizeOfAJournalDies : public testing::Test {
 protected:
  DaemonProcess serve() const {
    DaemonProcess daemon({.program = bench_.program(),
                          .shm = bench_.directory(),
                          .journal = bench_.directory() + "/journal"});
    EXPECT_TRUE(daemon.await_serving()) << daemon.events();
    return daemon;
  }
  void stop(DaemonProcess& daemon) const {
    const Ended ended = daemon.stop();
    ASSERT_EQ(ended.exit_code, 0) << ended.err;
  }
  Ended run(const Words& words) const { return bench_.run(words); }
  Ended pay(const std::string& id) const {
    return run({"pay", "b", "--id", id, "--debit", "bank", "--credit", "alice", "--amount", "1",
                "--ledger", "CZK", "--durable", "--json"});
  }
  void expect_book(int accounts, const char* available) const {
    const Ended status = run({"status", "b", "--json"});
    EXPECT_EQ(status.object().at("accounts_max"), accounts);
    EXPECT_EQ(run({"balance", "b", "alice", "--json"}).object().at("available"), available);
    EXPECT_EQ(run({"fsck", "b"}).exit_code, 0);
  }
  CommandBench bench_{instrumented_command_path()};
};

TEST_F(ResizeOfAJournalDies, AtAnyStepAndTheNextDaemonRecoversEveryPayment) {
  auto daemon = serve();
  ASSERT_EQ(run({"ledger", "open", "b", "CZK", "--scale", "2"}).exit_code, 0);
  for (const char* account : {"bank", "alice"})
    ASSERT_EQ(run({"account", "open", "b", account, "--ledger", "CZK", "--min-available", "none"})
                  .exit_code,
              0);
  ASSERT_EQ(pay("p0").exit_code, 0);
  int payments = 1;
  const std::pair<const char*, int> points[] = {
      {"checkpoint_before_rename", 64}, {"resize_after_checkpoint", 64},
      {"resize_after_retire", 64},      {"copy_marked", 5000},
      {"copy_before_unmark", 5000},     {"replace_before_rename", 5000}};
  for (const auto& [point, accounts] : points) {
    SCOPED_TRACE(point);
    stop(daemon);
    ASSERT_EQ(resize_until(bench_, point), -1);
    daemon = serve();
    expect_book(accounts, (std::to_string(payments) + ".00").c_str());
    EXPECT_EQ(pay("p0").object().at("replayed"), true);
    ASSERT_EQ(pay("p" + std::to_string(payments++)).exit_code, 0);
  }
  stop(daemon);
  ASSERT_EQ(run({"resize", "b", "--accounts", "200"}).exit_code, 0);
  daemon = serve();
  ASSERT_EQ(pay("p" + std::to_string(payments++)).exit_code, 0);
  // What was made since stands in the journal behind the new checkpoint.
  daemon.kill();
  ASSERT_EQ(unlink((bench_.directory() + "/casbook.b").c_str()), 0);
  daemon = serve();
  expect_book(200, (std::to_string(payments) + ".00").c_str());
  stop(daemon);
}

}  // namespace
}  // namespace casbook::resize_crash_test
