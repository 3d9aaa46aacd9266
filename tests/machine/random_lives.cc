// The real daemon, alone and in a cluster, under random requests, commands, damage and faults.
#include <gtest/gtest.h>

#include "machine/support/checks.h"
#include "machine/support/damage.h"
#include "machine/support/operator.h"
#include "machine/support/random_life.h"
#include "support/mutant_seeds.h"
#include "support/run_settings.h"

namespace casbook::machine {
namespace {

// Expects no violation, and that the runs together have reached each of the events.
void expect_sound_lives(uint64_t hosts, uint64_t seeds, const std::vector<std::string>& events) {
  const bool is_one_seed = test_support::number_from("CASBOOK_SEED", 0) != 0;
  const uint64_t first = test_support::first_seed();
  Counts reached;
  for (uint64_t i = 0; i < (is_one_seed ? 1 : test_support::scaled_count(seeds)); ++i) {
    Outcome outcome = simulate_life(first + i, {.site = {.hosts = hosts}});
    EXPECT_EQ(outcome.violation, "");
    reached.merge(outcome.counts);
  }
  for (const std::string& event : events) EXPECT_TRUE(is_one_seed || reached[event] > 0) << event;
}

TEST(RandomRun, OfOneHostAgreesWithTheModel) {
  expect_sound_lives(
      1, 24,
      {"commits undone", "resize done", "restore done", "restore to a time done",
       "backup continued", "table grown", "damage in the filter", "damage in segment-N",
       "sync ids: write merge.new", "sync ids: write rebuild.new", "sync index: write run.new",
       "sync journalN: write state"});
}

TEST(RandomRun, OfAClusterAgreesWithTheModel) {
  expect_sound_lives(3, 8,
                     {"commits undone", "resize done", "backup done", "sync ids: write merge.new",
                      "sync ids.received: write copy.new"});
}

TEST(RandomRun, IsTheSameForTheSameSeed) {
  const uint64_t seed = test_support::first_seed();
  for (const uint64_t hosts : {1, 3}) {
    const LifeOptions options{.site = {.hosts = hosts}, .rounds = 10};
    const Outcome first = simulate_life(seed, options);
    const Outcome second = simulate_life(seed, options);
    EXPECT_EQ(first.violation, "");
    EXPECT_EQ(first.trace, second.trace);
    EXPECT_EQ(first.counts, second.counts);
    EXPECT_NE(first.trace, simulate_life(seed + 1, options).trace);
  }
}

// Fewer than one random life in a hundred loses its runs after its table of IDs has shrunk.
std::string lose_runs_after_resize(uint64_t seed, base::Mutant mutant) {
  const Outcome outcome = simulate(seed, [mutant](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, {});
    Operator commands(site);
    for (const uint64_t payments : {800, 50}) {
      site.send_requests(100);
      commands.resize(payments);
    }
    site.send_requests(300);
    lose_runs(site);
    site.send_requests(100);
    check_book(site);
  });
  return outcome.violation;
}

TEST(RebuiltRuns, KeepTheIdsSpilledBeforeAResize) {
  const auto exposes = [](uint64_t seed) {
    return !lose_runs_after_resize(seed, base::Mutant::rebuilt_run_forgets).empty();
  };
  const auto seed = test_support::find_mutant_seed("machine/rebuilt_run_forgets", 200, exposes);
  ASSERT_TRUE(seed) << "no seed finds the mutant";
  EXPECT_EQ(lose_runs_after_resize(*seed, base::Mutant::none), "");
}

class MutantInRandomRun : public testing::TestWithParam<base::Mutant> {};

TEST_P(MutantInRandomRun, IsFound) {
  constexpr uint64_t kSeedsMax = 200;
  std::string violation;
  const auto exposes = [&](uint64_t seed) {
    violation = simulate_life(seed, {.mutant = GetParam()}).violation;
    return !violation.empty();
  };
  const std::string name = base::mutant_name(GetParam());
  const auto seed = test_support::find_mutant_seed("machine/" + name, kSeedsMax, exposes);
  ASSERT_TRUE(seed) << "no seed finds it";
  std::puts(violation.substr(0, violation.find('\n')).c_str());
  EXPECT_EQ(simulate_life(*seed).violation, "");
}

INSTANTIATE_TEST_SUITE_P(Of, MutantInRandomRun,
                         testing::Values(base::Mutant::filter_unverified,
                                         base::Mutant::handle_unchecked),
                         [](const auto& each) { return base::mutant_name(each.param); });

}  // namespace
}  // namespace casbook::machine
