// Two sessions write different bytes to the same blocks under random schedules, during a spill.
#include <gtest/gtest.h>

#include "api/session_impl.h"
#include "book/file_block.h"
#include "book/pay/file_blocks.h"
#include "schedule/support/commit_exploration.h"
#include "support/run_settings.h"
#include "support/schedule.h"
#include "support/spilled_book.h"

namespace casbook::test::file_block_races_test {
namespace {

using namespace test_support;

std::string make_block(int writer) {
  std::string block(book::kBlobMagic);
  block.resize(book::kFileBlockBytes, static_cast<char>(writer));
  return block;
}

std::string race(uint64_t seed, base::Mutant mutant) {
  const int64_t count = seed % 2 == 0 ? 1 : 7;
  SpilledBook small;
  Session sessions[] = {must(small.book.open_session(Level::memory)),
                        must(small.book.open_session(Level::memory))};
  base::tuning.spins_before_helping = 0;
  base::probes.mutant = mutant;
  const uint64_t series = book::kFirstHashedSeries + seed;
  Random random(seed);
  Code codes[2];
  Schedule schedule;
  for (int i = 0; i < 2; ++i)
    schedule.spawn(i, [&, i] {
      std::string bytes;
      for (int64_t block = 0; block < count; ++block) bytes += make_block(i);
      codes[i] =
          code_of(SessionAccess::impl_of(sessions[i]).write_file_blocks({series}, bytes, {}));
    });
  schedule.spawn(2, [&] { small.spill(); });
  const auto& processes = schedule.processes();
  for (uint64_t turns = random.below(20); turns > 0; --turns) {
    Process& next = *processes[random.below(3)];
    for (uint64_t n = random.below(600); n > 0 && next.can_run(); --n) schedule.step(next);
  }
  // Each finishes while the later ones are paused.
  for (uint64_t i = 0; i < 3; ++i)
    if (!schedule.finish(*processes[(seed + i) % 3], 5'000'000) || schedule.has_failed())
      return "violated: a process waits";
  const int winner = codes[0] == kDone ? 0 : 1;
  if (codes[winner] != kDone || codes[1 - winner] != Code::payment_conflict)
    return "violated: not exactly one writer wins";
  const auto blocks =
      must(book::read_file_blocks(small.core->store, small.core->tables, {series}, SIZE_MAX));
  return std::ranges::count(blocks, make_block(winner), &book::FileBlock::bytes) == count
             ? ""
             : "violated: the blocks are mixed";
}

TEST(FileBlockRaces, HaveOneWinnerAndBlockNoProcess) {
  const auto run = [](uint64_t seed) { return race(seed, base::Mutant::none); };
  EXPECT_EQ(explore_seeds(run, scaled_count(300), first_seed()).violation, "");
}

TEST(FileBlockRaces, CatchAVersionThatIsReadTooLate) {
  const auto run = [](uint64_t seed) { return race(seed, base::Mutant::hold_read_late); };
  EXPECT_NE(explore_seeds(run, 3000, 1).violation, "");
}

}  // namespace
}  // namespace casbook::test::file_block_races_test
