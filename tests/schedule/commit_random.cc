// Random schedules of everything at once: payers by set and add, guards, checks, recorded refusals,
// reads and snapshots, readers and followers of the log, seals and openings; kills with take-over,
// and stops. CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"

namespace casbook::test::commit_random_test {
namespace {

TEST(CommitRandom, PayersAndObserversWithKillsAndStops) { explore(run_payers, 3000); }
TEST(CommitRandom, PaymentsOverManyCellsInBothLanes) { explore(run_wide, 3000); }
TEST(CommitRandom, SealsAndOpeningsWithKillsAndStops) { explore(run_gate, 4000); }
TEST(CommitRandom, FollowersAndReadersWithKillsAndStops) { explore(run_followers, 1000); }

}  // namespace
}  // namespace casbook::test::commit_random_test
