// A loss of power at every step of each activity that changes a book's files.
#include <algorithm>

#include <gtest/gtest.h>

#include "machine/support/power_sweep.h"
#include "support/run_settings.h"

namespace casbook::machine {
namespace {

class PowerLoss : public testing::TestWithParam<std::string> {};

TEST_P(PowerLoss, AtEveryStepLosesNothingDurable) {
  const uint64_t seed = test_support::first_seed();
  // These activities have over 150 steps.
  const bool is_sampled = (GetParam() == "catch_up" || GetParam() == "follow") &&
                          test_support::number_from("CASBOOK_LONG", 0) == 0;
  uint64_t cuts = 0;
  for (uint64_t nth = 1;; nth += is_sampled ? 5 : 1, ++cuts) {
    Outcome outcome = simulate_power_cut(seed, {GetParam(), nth});
    ASSERT_EQ(outcome.violation, "") << "at step " << nth;
    if (outcome.counts["interrupted"] == 0) break;
  }
  std::printf("%lu cuts\n", cuts);
  EXPECT_GE(cuts, 5u);  // as for a single file
}

INSTANTIATE_TEST_SUITE_P(In, PowerLoss, testing::ValuesIn(list_swept_activities()),
                         [](const auto& each) { return each.param; });

struct NeededSync {
  std::string activity;
  // "write" is the sync of a file. The other verbs name the last change before a directory's sync.
  std::string kind;
  // The power fails this many changes later. Some syncs matter only until the next one, and others
  // only once the activity has finished.
  std::vector<uint64_t> delays{UINT64_MAX, 2, 4, 8};
};

void PrintTo(const NeededSync& sync, std::ostream* out) { *out << sync.kind; }

const NeededSync kNeededSyncs[] = {
    {"recovery", "journalN: write state.new"},
    {"recovery", "journalN: write segment.new"},
    {"recovery", "journalN: rename segment.new"},
    {"spill", "journalN: write segment-N"},
    {"checkpoint", "journalN: write checkpoint.new"},
    {"checkpoint", "archive: write pending.records.new"},
    {"archive_merge", "archive: write tidied.new"},
    {"index", "index: write run.new"},
    {"spill", "ids: write spill.new"},
    {"merge", "ids: write merge.new"},
    {"merge", "ids: rename merge.new"},
    {"repair", "ids: write rebuild.new"},
    {"resize", "archive: rename records.new"},
    {"resize", "journalN: write incoming.checkpoint.new"},
    {"resize", "journalN: write incoming.segment.new", {16, 32}},
    {"resize", "journalN: write install.new"},
    {"resize", "journalN: rename install.new", {4, 5, 6}},
    {"resize", "journalN: rename incoming.segment-N"},
    {"backup", "disk: create backupN"},
    {"backup", "backupN: write unfinished.checkpoint-N"},
    {"backup", "backupN: write unfinished.manifest"},
    {"later_backup", "backupN: rename unfinished.manifest"},
    {"later_backup", "archive: write unfinished.records-N"},
    {"later_backup", "archive: rename unfinished.records-N"},
    {"backup", "ids: write unfinished.N"},
    {"backup", "ids: rename unfinished.N"},
    {"restore", "journalN: rename state.new"},
    {"renumber", "backupN: rename checkpoint.new"},
    {"catch_up", "ids.received: write copy.new"},
};

class DroppedSync : public testing::TestWithParam<NeededSync> {};

TEST_P(DroppedSync, IsNoticed) {
  constexpr uint64_t kSeedsMax = 200;
  const auto& [activity, kind, delays] = GetParam();
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    const Outcome outcome =
        simulate_power_cut(seed, {activity, delays[seed % delays.size()], kind});
    if (outcome.violation.empty()) continue;
    std::puts(outcome.violation.substr(0, outcome.violation.find('\n')).c_str());
    return;
  }
  FAIL() << "no loss of power has missed this sync";
}

INSTANTIATE_TEST_SUITE_P(In, DroppedSync, testing::ValuesIn(kNeededSyncs), [](const auto& each) {
  std::string name = each.param.activity + "_" + each.param.kind;
  std::erase(name, ':');
  std::ranges::replace_if(name, [](char letter) { return std::isalnum(letter) == 0; }, '_');
  return name;
});

}  // namespace
}  // namespace casbook::machine
