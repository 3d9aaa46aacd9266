// `casbook demo` in short: every claim of it holds, it can fail, and it leaves nothing behind.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include <gtest/gtest.h>

#include <casbook/book.h>

#include "support/child_process.h"
#include "support/command.h"
#include "support/daemon_process.h"
#include "support/places.h"

namespace casbook::demo_test {
namespace {

using test_support::await;
using test_support::CommandBench;
using test_support::Ended;
using test_support::Started;
using test_support::Words;

const Words kShort{"demo", "--seconds", "3", "--payments", "300000", "--json"};

bool is_empty(const CommandBench& bench) { return std::filesystem::is_empty(bench.directory()); }

// Returns the book of the demo that runs on `bench`, once it has executed so many payments.
std::optional<Book> await_book(const CommandBench& bench, uint64_t payments) {
  constexpr std::string_view kPrefix = "casbook.";
  std::optional<Book> found;
  await([&] {
    for (const auto& entry : std::filesystem::directory_iterator(bench.directory())) {
      const std::string file = entry.path().filename();
      if (!file.starts_with(kPrefix)) continue;
      auto book = Book::observe(file.substr(kPrefix.size()), bench.directory());
      if (book && book->activity().payments >= payments) found = std::move(*book);
    }
    return found.has_value();
  });
  return found;
}

// The demo's temporary directory contains the journal, the configuration and the log.
std::filesystem::path folder_of(const Book& book) {
  return std::filesystem::path(book.status().journal.directory).parent_path();
}

bool has_claim(const nlohmann::json& report, std::string_view text) {
  return std::ranges::any_of(report["claims"],
                             [&](const auto& claim) { return claim["text"] == text; });
}

// TMPDIR is in memory here, so the demo must find a disk elsewhere.
TEST(Demo, EveryClaimHoldsAndTheBookIsGone) {
  const CommandBench bench(test_support::command_path());
  Started demo(bench.program(), bench.words(kShort), {"TMPDIR=" + bench.directory()});
  const auto book = await_book(bench, 1);
  ASSERT_TRUE(book) << demo.err_so_far();
  const std::filesystem::path folder = folder_of(*book);
  EXPECT_TRUE(is_directory(folder / "journal/archive"));
  const Ended ended = demo.wait();
  ASSERT_EQ(ended.exit_code, 0) << ended.out << ended.err;
  const nlohmann::json report = ended.object();
  EXPECT_EQ(report["ok"], true) << ended.out;
  for (const auto& claim : report["claims"]) EXPECT_EQ(claim["ok"], true) << claim;
  EXPECT_EQ(report["claims"].size(), 11);
  EXPECT_TRUE(has_claim(report, "payments resume when a killed daemon is restarted"));
  EXPECT_TRUE(
      has_claim(report, "no acknowledged payment is lost with the daemon and its shared memory"));
  for (const char* figure :
       {"orders", "payouts", "duplicates", "stale", "kills", "stops", "snapshots", "p50_ns",
        "payments_per_second", "daemon_kills", "outage_ns", "retries", "rebuild_ns"})
    EXPECT_GT(report[figure], 0) << figure;
  EXPECT_FALSE(exists(folder));
  EXPECT_TRUE(is_empty(bench));
}

// The order service dies on its way: the customers got their money before there is one.
TEST(Demo, FailsWhenAProcessDiesThatNobodyKilled) {
  const CommandBench bench(test_support::instrumented_command_path());
  const Ended ended =
      Started(bench.program(), bench.words(kShort), {"CASBOOK_FAULT=payment_committed:20000"})
          .wait();
  EXPECT_EQ(ended.exit_code, 1) << ended.out << ended.err;
  const nlohmann::json report = ended.object();
  EXPECT_EQ(report["ok"], false) << ended.out;
  EXPECT_EQ(report["claims"].back()["ok"], false) << ended.out;
  EXPECT_EQ(report["claims"].back()["evidence"], "order service was killed by signal 9");
  EXPECT_TRUE(is_empty(bench));
}

// The run is long, so that the demo has not killed this daemon itself yet.
TEST(Demo, FailsWhenAnotherProgramKillsTheDaemon) {
  const CommandBench bench(test_support::command_path());
  Started demo(bench.program(),
               bench.words({"demo", "--seconds", "60", "--payments", "7000000", "--json"}));
  const auto book = await_book(bench, 10'000);
  ASSERT_TRUE(book) << demo.err_so_far();
  workload::signal_process(static_cast<pid_t>(book->status().journal.pid), SIGKILL);
  const Ended ended = demo.wait();
  ASSERT_EQ(ended.exit_code, 1) << ended.out << ended.err;
  EXPECT_EQ(ended.object()["claims"].back()["evidence"], "the daemon was killed by signal 9");
  EXPECT_TRUE(is_empty(bench));
}

TEST(Demo, ReportsWhyTheDaemonCannotStart) {
  const CommandBench bench(test_support::command_path());
  const test_support::DiskDirectory temporary;
  const std::string missing = bench.directory() + "/missing";
  const Ended ended =
      Started(bench.program(), {"demo", "--dir", missing}, {"TMPDIR=" + temporary.path()}).wait();
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_NE(ended.err.find(missing), std::string::npos) << ended.err;
  EXPECT_TRUE(std::filesystem::is_empty(temporary.path()));
}

TEST(Demo, AnInterruptEndsItAndTheBook) {
  const CommandBench bench(test_support::command_path());
  signal(SIGINT, SIG_DFL);  // a background job of a shell ignores it
  Started demo(bench.program(), bench.words(kShort));
  ASSERT_TRUE(await([&] { return !is_empty(bench); }));
  demo.signal(SIGINT);
  EXPECT_EQ(demo.wait().exit_code, -1);
  EXPECT_TRUE(is_empty(bench));
}

TEST(Demo, ASignalDuringThePaymentsRemovesTheBookAndTheJournal) {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    SCOPED_TRACE(number);
    const CommandBench bench(test_support::command_path());
    signal(number, SIG_DFL);
    Started demo(bench.program(), bench.words(kShort));
    const auto book = await_book(bench, 10'000);
    ASSERT_TRUE(book) << demo.err_so_far();
    const std::filesystem::path folder = folder_of(*book);
    ASSERT_TRUE(exists(folder));
    demo.signal(number);
    EXPECT_EQ(demo.wait().exit_code, -1);
    EXPECT_TRUE(is_empty(bench));
    EXPECT_FALSE(exists(folder));
  }
}

TEST(Demo, TheDaemonDiesWithAKilledDemo) {
  const CommandBench bench(test_support::command_path());
  Started demo(bench.program(), bench.words(kShort));
  const auto book = await_book(bench, 1);
  ASSERT_TRUE(book) << demo.err_so_far();
  demo.signal(SIGKILL);
  demo.wait();
  EXPECT_TRUE(await([&] { return book->status().journal.state == "dead"; }));
  const std::filesystem::path folder = folder_of(*book);
  ASSERT_TRUE(folder.filename().string().starts_with("casbook-demo-")) << folder;
  remove_all(folder);
}

// Beside the command first, as in a build tree.
TEST(Demo, IsAProgramThatLiesBesideTheCommandOrInLibexec) {
  namespace fs = std::filesystem;
  const test_support::DiskDirectory folder;
  const fs::path root = folder.path();
  fs::create_directories(root / "bin");
  fs::create_directories(root / "libexec/casbook");
  fs::copy_file(test_support::command_path(), root / "bin/casbook");
  const auto run = [&] { return Started(root / "bin/casbook", {"demo", "--seed", "7"}).wait(); };
  const Ended missing = run();
  EXPECT_EQ(missing.exit_code, 3);
  EXPECT_NE(missing.err.find("casbook-demo"), std::string::npos) << missing.err;
  for (const char* place : {"libexec/casbook/casbook-demo", "bin/casbook-demo"}) {
    std::ofstream(root / place) << "#!/bin/sh\necho " << place << " \"$@\"\n";
    fs::permissions(root / place, fs::perms::owner_all);
    EXPECT_EQ(run().out, place + (" text 15 7 1500000 /dev/shm " +
                                  canonical(root / "bin/casbook").string() + "\n"));
  }
}

}  // namespace
}  // namespace casbook::demo_test
