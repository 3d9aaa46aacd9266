// Three sessions increment two settings under random schedules, and one of them is paused in its
// call until the others are done. No reader may see a partial change, and no change may be lost.
#include <gtest/gtest.h>

#include "schedule/support/commit_exploration.h"
#include "support/random.h"
#include "support/run_settings.h"
#include "support/schedule.h"
#include "support/small_book.h"

namespace casbook::test::settings_races_test {
namespace {

using namespace test_support;

class Race : SmallBook {
 public:
  std::string run(Random random) {
    base::tuning.spins_before_helping = 0;
    for (uint64_t n = random.below(14); n > 0; --n) count_up(session);  // 12 fill the table
    std::vector<Session> sessions;
    sessions.reserve(3);
    Schedule schedule;
    for (int i = 0; i < 3; ++i)
      schedule.spawn(i, [this, own = &sessions.emplace_back(must(book.open_session()))] {
        for (int calls = 0; calls < 3; ++calls) count_up(*own);
      });
    const auto& all = schedule.processes();
    for (const uint64_t sleeps_at = random.below(20'000); all[1]->can_run() || all[2]->can_run();) {
      if (schedule.now() > 1'000'000) return "a session waits for the one that sleeps";
      Process& next = *all[schedule.now() < sleeps_at ? random.below(3) : 1 + random.below(2)];
      for (uint64_t n = 1 + random.below(random.one_in(4) ? 3000 : 20); n-- > 0 && next.can_run();)
        schedule.step(next);
    }
    if (!schedule.finish(*all[0]) || schedule.has_failed()) return "failed: " + schedule.failure();
    if (must(book.settings()).find("rate.a") != std::to_string(commits_)) return "a change is lost";
    return violation_;
  }

 private:
  void count_up(Session& own) {
    const Settings seen = must(book.settings());
    if (seen.find("rate.a") != seen.find("rate.b") ||
        (!seen.history.empty() && seen.history.back().position != seen.position))
      violation_ = "what was read is of two positions";
    const auto next = std::to_string(std::stoi(std::string(seen.find("rate.a").value_or("0"))) + 1);
    const SettingChange both[] = {{"rate.a", next}, {"rate.b", next}};
    const Code code = code_of(own.configure(both, {}, seen.position));
    commits_ += code == kDone;
    if (code != kDone && code != Code::settings_changed) violation_ = code_name(code);
  }

  int commits_ = 0;
  std::string violation_;
};

TEST(SettingsRaces, ChangesAreAtomicAndNoneIsLost) {
  const Exploration found = explore_seeds([](uint64_t seed) { return Race().run(Random(seed)); },
                                          scaled_count(300), first_seed());
  std::printf("%lu schedules\n", found.runs);
  EXPECT_EQ(found.violation, "");
}

}  // namespace
}  // namespace casbook::test::settings_races_test
