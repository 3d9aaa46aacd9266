// Clusters by the hundred, each of its own seed: nodes die, disks lie, the network does what it
// wants, and whoever pays is never told what is not so.
//
//   CASBOOK_SEED=n         that one alone; with CASBOOK_SIM_TRACE=1 it says what happens
//   CASBOOK_SIM_SEEDS=n    so many
//   CASBOOK_SIM_ROUGH=1    three times as long, and more goes wrong at once
#include <gtest/gtest.h>

#include <cstdio>
#include <set>

#include "base/random_word.h"
#include "sim/support/sim_cluster.h"
#include "sim/support/sim_events.h"
#include "support/mutant_seeds.h"
#include "support/run_settings.h"

namespace casbook::test::seeds_test {
namespace {

constexpr uint64_t kParts = 4;
constexpr uint64_t kSeeds = 96;

class Seeds : public testing::TestWithParam<uint64_t> {};

TEST_P(Seeds, NobodyIsToldWhatIsNotSo) {
  const uint64_t alone = test_support::number_from("CASBOOK_SEED", 0);
  const bool is_traced = test_support::number_from("CASBOOK_SIM_TRACE", 0) != 0;
  const bool is_rough = test_support::number_from("CASBOOK_SIM_ROUGH", 0) != 0;
  if (alone != 0) {
    if (alone % kParts != GetParam()) return;
    const SimReport report =
        simulate({.seed = alone, .is_traced = is_traced, .is_rough = is_rough});
    std::printf("%s\n", describe(report).c_str());
    EXPECT_EQ(report.violation, "");
    return;
  }
  const uint64_t seeds =
      test_support::number_from("CASBOOK_SIM_SEEDS", test_support::scaled_count(kSeeds));
  int failures = 0;
  const uint64_t first = test_support::first_seed();
  for (uint64_t seed = first; seed < first + seeds && failures < 8; ++seed) {
    if (seed % kParts != GetParam()) continue;
    const SimReport report = simulate({.seed = seed, .is_traced = is_traced, .is_rough = is_rough});
    if (test_support::number_from("CASBOOK_SIM_VERBOSE", 0))
      std::printf("%s\n", describe(report).c_str());
    EXPECT_EQ(report.violation, "") << describe(report);
    failures += !report.violation.empty();
  }
}

INSTANTIATE_TEST_SUITE_P(Part, Seeds, testing::Range<uint64_t>(0, kParts));

// Every third cluster changes its keys, every second one gives copies.
TEST(Rotation, ComesInTheMiddleOfCopiesToo) {
  uint64_t loaded_in_copies = 0;
  for (uint64_t seed = 6; seed <= 120 && loaded_in_copies == 0; seed += 6) {
    const SimReport report = simulate({.seed = seed});
    EXPECT_EQ(report.violation, "") << describe(report);
    EXPECT_GE(report.rotations, 2u) << describe(report);
    loaded_in_copies += report.loaded_in_copies;
  }
  EXPECT_GT(loaded_in_copies, 0u);
}

TEST(ForwardedCalls, AreResentAndUndoneInOrdinarySeeds) {
  SimHostClients::Counts all;
  const auto count_rarest = [&] {
    return std::min({all.paid, all.guarded, all.reads, all.resent, all.undone});
  };
  for (uint64_t seed = 1; seed <= 80 && count_rarest() < 5; ++seed) {
    const SimReport report = simulate({.seed = seed});
    EXPECT_EQ(report.violation, "") << describe(report);
    all.paid += report.forwarded.paid;
    all.guarded += report.forwarded.guarded;
    all.reads += report.forwarded.reads;
    all.resent += report.forwarded.resent;
    all.undone += report.forwarded.undone;
  }
  EXPECT_GE(count_rarest(), 5u) << all.resent << " resent, " << all.undone << " undone";
}

TEST(LedgerCalls, OfEveryKindBecomeDurableLocallyAndForwarded) {
  std::set<std::string> unseen;
  for (const std::string route : {"local ", "forwarded "})
    for (const char* const kind :
         {"open_ledger",    "open_account", "change_account", "close_account", "reopen_account",
          "payment",        "hold",         "capture",        "hold_change",   "hold_void",
          "void_hold",      "expire_holds", "refund",         "balancing",     "submit_linked",
          "try_acquire",    "renew",        "release",        "replay",        "payment_conflict",
          "account_missing"})
      unseen.insert(route + kind);
  const auto run = [&](uint64_t seed) {
    const SimReport report = simulate({.seed = seed});
    EXPECT_EQ(report.violation, "") << describe(report);
    for (const auto& [what, count] : report.ledger) unseen.erase(what);
    return !unseen.contains("forwarded account_missing");
  };
  // That answer needs an opening which a failover has undone, so few seeds have it.
  EXPECT_TRUE(test_support::find_mutant_seed("sim/forwarded_account_missing", 200, run));
  for (uint64_t seed = 1; seed <= 40 && !unseen.empty(); ++seed) run(seed);
  EXPECT_EQ(unseen, std::set<std::string>());
}

TEST(Replay, RandomWordsRepeatOnlyInASimulation) {
  const auto draw = [] { return std::pair{base::random_word(), base::random_word()}; };
  const auto draw_simulated = [&] {
    const SimEvents events(false);
    return draw();
  };
  const auto simulated = draw_simulated();
  const auto real = draw();
  EXPECT_NE(simulated.first, simulated.second);
  EXPECT_EQ(draw_simulated(), simulated);
  EXPECT_NE(draw(), real);
}

TEST(Replay, TheSameSeedIsTheSameRun) {
  for (const uint64_t seed : {3, 4, 7}) {
    const SimReport one = simulate({.seed = seed}), other = simulate({.seed = seed});
    EXPECT_EQ(one.trace_hash, other.trace_hash) << describe(one) << "\n" << describe(other);
    EXPECT_EQ(one.events, other.events);
  }
  EXPECT_NE(simulate({.seed = 3}).trace_hash, simulate({.seed = 4}).trace_hash);
}

}  // namespace
}  // namespace casbook::test::seeds_test
