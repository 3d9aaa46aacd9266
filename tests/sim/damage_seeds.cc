// Simulates random clusters with disk damage in addition to all other faults. The environment
// variables of seeds.cc apply.
#include <gtest/gtest.h>

#include <cstdio>
#include <map>
#include <string>

#include "sim/support/sim_cluster.h"
#include "support/run_settings.h"

namespace casbook::test::damage_seeds_test {
namespace {

constexpr uint64_t kDamageSeeds = 32;

SimReport simulate_damage(uint64_t seed) {
  SimReport report = simulate({.seed = seed,
                               .is_traced = test_support::number_from("CASBOOK_SIM_TRACE", 0) != 0,
                               .is_rough = test_support::number_from("CASBOOK_SIM_ROUGH", 0) != 0,
                               .damages_disks = true});
  if (test_support::number_from("CASBOOK_SIM_VERBOSE", 0) != 0)
    std::printf("%s\n", describe(report).c_str());
  EXPECT_EQ(report.violation, "") << describe(report);
  return report;
}

TEST(DamageSeeds, LoseNoPaymentAndConverge) {
  const uint64_t alone = test_support::number_from("CASBOOK_SEED", 0);
  const uint64_t first = alone != 0 ? alone : test_support::first_seed();
  const uint64_t usual = test_support::scaled_count(kDamageSeeds);
  const uint64_t seeds = alone != 0 ? 1 : test_support::number_from("CASBOOK_SIM_SEEDS", usual);
  std::map<std::string, uint64_t> seen;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const SimReport report = simulate_damage(seed);
    seen["damaged entries"] += report.damaged.entries;
    seen["damaged last entries"] += report.damaged.last_entries;
    seen["damaged segment headers"] += report.damaged.segment_headers;
    seen["damaged checkpoints"] += report.damaged.checkpoints;
    seen["damaged small files"] += report.damaged.small_files;
    seen["times with damage on all hosts"] += report.damaged.of_all_hosts;
    seen["mended entries"] += report.repairs.mended;
    seen["replaced journals"] += report.repairs.replaced;
    seen["waits"] += report.repairs.waits;
  }
  if (seeds < kDamageSeeds) return;
  for (const auto& [what, count] : seen) {
    std::printf("%s: %llu\n", what.c_str(), static_cast<unsigned long long>(count));
    EXPECT_GT(count, 0u) << what;
  }
}

TEST(DamageSeeds, AreDeterministic) {
  const SimReport report = simulate_damage(2);
  EXPECT_GT(report.repairs.mended, 0u);
  EXPECT_EQ(simulate_damage(2).trace_hash, report.trace_hash);
}

}  // namespace
}  // namespace casbook::test::damage_seeds_test
