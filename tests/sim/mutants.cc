// The hunt for seeded bugs of replication: each rule is broken on purpose, and the same simulator
// that finds nothing in hundreds of seeds has to find something in a few.
#include <gtest/gtest.h>

#include <cstdio>

#include "sim/support/sim_cluster.h"
#include "support/hunt.h"
#include "support/mutant_seeds.h"
#include "support/run_settings.h"

namespace casbook::test::mutants_test {
namespace {

using base::Mutant;

struct Seeded {
  Mutant mutant;
  SimBug bug = SimBug::none;
  const char* name = nullptr;
  bool is_calm = false;      // found sooner where less goes wrong
  bool must_change = false;  // needs changes of the members
  bool has_blackouts = false;
  bool damages_disks = false;
  bool forwards = false;
};

std::string name_of(const Seeded& seeded) {
  return seeded.name ? seeded.name : base::mutant_name(seeded.mutant);
}
void PrintTo(const Seeded& seeded, std::ostream* out) { *out << name_of(seeded); }

constexpr uint64_t kSeedsMax = 60;
constexpr unsigned kSecondsMax = 200;

std::string hunt(const Seeded& seeded) {
  return hunt_in_child(kSecondsMax, [&seeded]() -> std::string {
    base::probes.mutant = seeded.mutant;
    const uint64_t seeds = test_support::number_from("CASBOOK_SIM_SEEDS", kSeedsMax);
    SimOptions options{.is_rough = !seeded.is_calm,
                       .must_change = seeded.must_change,
                       .has_blackouts = seeded.has_blackouts,
                       .damages_disks = seeded.damages_disks,
                       .forwards = seeded.forwards,
                       .bug = seeded.bug};
    std::string violation;
    const auto exposes = [&](uint64_t seed) {
      options.seed = seed;
      violation = simulate(options).violation;
      return !violation.empty();
    };
    if (!test_support::find_mutant_seed("sim/" + name_of(seeded), seeds, exposes)) return "";
    // The violation counts only if the same seed passes without the bug.
    base::probes.mutant = Mutant::none;
    options.bug = SimBug::none;
    const SimReport control = simulate(options);
    if (control.violation.empty()) return "seed " + std::to_string(options.seed) + ": " + violation;
    std::fprintf(stderr, "without the bug: %s\n", describe(control).c_str());
    return "";
  });
}

class Mutants : public testing::TestWithParam<Seeded> {};

TEST_P(Mutants, IsFound) {
  const std::string found = hunt(GetParam());
  std::printf("%s\n", found.c_str());
  EXPECT_NE(found, "");
  EXPECT_NE(found, "it never ends");
}

TEST(Blackouts, LoseNothingWithoutAMutant) {
  for (uint64_t seed = 1; seed <= test_support::scaled_count(6); ++seed)
    EXPECT_EQ(simulate({.seed = seed, .is_rough = true, .has_blackouts = true}).violation, "")
        << seed;
}

// Not here, and why:
//
//   consensus_change_mid_batch   D1: scenes.cc; so are quorum_counts_standby,
//   consensus_standby_votes, consensus_steps_back_singly (D4) and round_unproven
//   consensus_changes_overlap, consensus_change_early, consensus_change_forgotten: rules of changes
//                                that meet only in a row of failures; unit_raft_changes, where
//                                consensus alone runs a thousand times as often
//   consensus_commit_falls (D2), transport_unordered (D3): late_messages.cc. A leader goes back
//   behind
//                                what a follower knows to be committed where its log begins behind
//                                the last answer of that one; and libraft believes a late rejection
//                                only of a follower that was silent for an election timeout, and of
//                                exactly the entry that it has matched: not in 30 changes of leader
//                                by chance
//   copy_installed_unruled       copies.cc: the old leader has to stand still in the middle of a
//   copy
//                                until another leads, and to go on unseen by that one
//   forward_read_unconfirmed     forwarded_scenes.cc
constexpr Seeded kSeeded[] = {
    {.mutant = Mutant::transport_drops_version, .is_calm = true},  // D7
    {.mutant = Mutant::seal_skipped, .is_calm = true, .forwards = true},
    {.mutant = Mutant::journal_acknowledges_unsynced, .has_blackouts = true},
    {.mutant = Mutant::arena_behind_base_kept},
    {.mutant = Mutant::configuration_not_kept, .must_change = true},
    {.mutant = Mutant::transport_first_key_only, .is_calm = true},
    {.mutant = Mutant::transport_numbers_anew, .is_calm = true},
    {.mutant = Mutant::forward_answer_unsettled, .is_calm = true, .forwards = true},
    {.mutant = Mutant::forward_undone_kept, .forwards = true},
    {.mutant = Mutant::forward_resend_anew, .is_calm = true, .forwards = true},
    {.mutant = Mutant::handle_unchecked, .is_calm = true, .forwards = true},
    {.mutant = Mutant::account_change_unawaited, .is_calm = true, .forwards = true},
    {.mutant = Mutant::damaged_tail_cut, .is_calm = true, .damages_disks = true, .forwards = true},
    {.mutant = Mutant::none, .bug = SimBug::undone_in_place, .name = "undone_in_place"},
    {.mutant = Mutant::none,
     .bug = SimBug::positions_without_term,
     .name = "positions_without_term"},
    {.mutant = Mutant::none, .bug = SimBug::tokens_without_term, .name = "tokens_without_term"},
    {.mutant = Mutant::none,
     .bug = SimBug::damage_cut_off,
     .name = "damage_cut_off",
     .damages_disks = true},
};

INSTANTIATE_TEST_SUITE_P(Of, Mutants, testing::ValuesIn(kSeeded),
                         [](const auto& given) { return name_of(given.param); });

}  // namespace
}  // namespace casbook::test::mutants_test
