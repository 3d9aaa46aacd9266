// `casbook demo` in short: every claim of it holds, it can fail, and it leaves nothing behind.
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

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

TEST(Demo, EveryClaimHoldsAndTheBookIsGone) {
  const CommandBench bench(test_support::command_path());
  const Ended ended = bench.run(kShort);
  ASSERT_EQ(ended.exit_code, 0) << ended.out << ended.err;
  const nlohmann::json report = ended.object();
  EXPECT_EQ(report["ok"], true) << ended.out;
  for (const auto& claim : report["claims"]) EXPECT_EQ(claim["ok"], true) << claim;
  EXPECT_EQ(report["claims"].size(), 9);
  for (const char* figure : {"orders", "payouts", "duplicates", "stale", "kills", "stops",
                             "snapshots", "p50_ns", "payments_per_second"})
    EXPECT_GT(report[figure], 0) << figure;
  EXPECT_TRUE(is_empty(bench));
}

// The gateway dies on its way: the customers got their money before there is one.
TEST(Demo, FailsWhenAProcessDiesThatNobodyKilled) {
  const CommandBench bench(test_support::instrumented_command_path());
  const Ended ended =
      Started(bench.program(), bench.words(kShort), {"CASBOOK_FAULT=payment_committed:20000"})
          .wait();
  EXPECT_EQ(ended.exit_code, 1) << ended.out << ended.err;
  const nlohmann::json report = ended.object();
  EXPECT_EQ(report["ok"], false) << ended.out;
  EXPECT_EQ(report["claims"].back()["ok"], false) << ended.out;
  EXPECT_EQ(report["claims"].back()["evidence"], "gateway was killed by signal 9");
  EXPECT_TRUE(is_empty(bench));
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
    EXPECT_EQ(run().out, place + std::string(" text 15 7 7000000 /dev/shm\n"));
  }
}

}  // namespace
}  // namespace casbook::demo_test
