#include "machine/support/seeded_runs.h"

#include <gtest/gtest.h>

#include "support/mutant_seeds.h"
#include "support/run_settings.h"

namespace casbook::machine {

void expect_sound_runs(const SeededRun& run, uint64_t hosts, uint64_t seeds,
                       const std::vector<std::string>& events) {
  const bool is_one_seed = test_support::number_from("CASBOOK_SEED", 0) != 0;
  const uint64_t first = test_support::first_seed();
  Counts reached;
  for (uint64_t i = 0; i < (is_one_seed ? 1 : test_support::scaled_count(seeds)); ++i) {
    Outcome outcome = run(hosts, first + i, base::Mutant::none);
    EXPECT_EQ(outcome.violation, "");
    reached.merge(outcome.counts);
  }
  for (const std::string& event : events) EXPECT_TRUE(is_one_seed || reached[event] > 0) << event;
}

void expect_repeatable_runs(const SeededRun& run) {
  const uint64_t seed = test_support::first_seed();
  for (const uint64_t hosts : {1, 3}) {
    const Outcome first = run(hosts, seed, base::Mutant::none);
    const Outcome second = run(hosts, seed, base::Mutant::none);
    EXPECT_EQ(first.violation, "");
    EXPECT_EQ(first.trace, second.trace);
    EXPECT_EQ(first.counts, second.counts);
  }
}

void expect_mutant_found(const SeededRun& run, uint64_t hosts, base::Mutant mutant) {
  constexpr uint64_t kSeedsMax = 60;
  std::string violation;
  const auto exposes = [&](uint64_t seed) {
    violation = run(hosts, seed, mutant).violation;
    return !violation.empty();
  };
  const std::string name = base::mutant_name(mutant);
  const auto seed = test_support::find_mutant_seed("machine/" + name, kSeedsMax, exposes);
  ASSERT_TRUE(seed) << "no seed finds it";
  std::puts(violation.substr(0, violation.find('\n')).c_str());
  EXPECT_EQ(run(hosts, *seed, base::Mutant::none).violation, "");
}

}  // namespace casbook::machine
