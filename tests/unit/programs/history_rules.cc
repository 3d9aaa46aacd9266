// What the hosts of a cluster conclude from each other's stored ranges.
#include "daemon/cluster/history_rules.h"

#include <gtest/gtest.h>

namespace casbook::history_rules_test {
namespace {

using daemon::find_absent_records;
using daemon::find_dropped_lsn;
using daemon::find_last_copies;
using history::RangeSet;
using history::StoredRanges;

StoredRanges hold_from(uint64_t lsn) {
  return {.committed_lsn = 1000, .held = {{lsn, UINT64_MAX}}};
}

TEST(HistoryRules, RecordsAreAbsentOnlyIfEveryMemberHasReportedSo) {
  StoredRanges other = hold_from(101);
  EXPECT_EQ(find_absent_records(hold_from(500), {other, hold_from(300)}), (RangeSet{{1, 100}}));
  EXPECT_EQ(find_absent_records(hold_from(500), {other, std::nullopt}), RangeSet{});
  other.absent = {{1, 50}};
  EXPECT_EQ(find_absent_records(hold_from(500), {other, std::nullopt}), (RangeSet{{1, 50}}));
  EXPECT_EQ(find_absent_records(other, {hold_from(1), std::nullopt}), RangeSet{});
}

TEST(HistoryRules, AMarkOfDroppedHistoryIsAdoptedOnlyForWhatNoMemberHas) {
  StoredRanges dropping = hold_from(301);
  dropping.dropped_lsn = 300;
  EXPECT_EQ(find_dropped_lsn(hold_from(500), {dropping, hold_from(400)}), 300u);
  EXPECT_EQ(find_dropped_lsn(hold_from(500), {dropping, hold_from(101)}), 100u);
  EXPECT_EQ(find_dropped_lsn(hold_from(51), {dropping, dropping}), 50u);
  EXPECT_EQ(find_dropped_lsn(hold_from(1), {dropping, dropping}), 0u);
  EXPECT_EQ(find_dropped_lsn(hold_from(500), {dropping, std::nullopt}), 0u);
}

TEST(HistoryRules, ACopyIsTheLastOneUnlessAnotherIsKnownToBeSound) {
  StoredRanges leaving = hold_from(1);
  leaving.committed_lsn = 1005;
  StoredRanges damaged = hold_from(1);
  damaged.damaged = {{40, 200}};
  EXPECT_EQ(find_last_copies(leaving, {hold_from(1), std::nullopt}), RangeSet{});
  EXPECT_EQ(find_last_copies(leaving, {damaged, hold_from(101)}), (RangeSet{{40, 100}}));
  EXPECT_EQ(find_last_copies(leaving, {std::nullopt, std::nullopt}), (RangeSet{{1, 1005}}));
}

TEST(HistoryRules, ASilentHostMayHaveWhateverIsNeitherAbsentNorDropped) {
  StoredRanges own = hold_from(101);
  EXPECT_EQ(find_last_copies({}, {own, hold_from(1)}), RangeSet{});
  EXPECT_EQ(find_last_copies({}, {own}), (RangeSet{{1, 100}}));
  own.dropped_lsn = 20;
  own.absent = {{61, 100}};
  EXPECT_EQ(find_last_copies({}, {own}), (RangeSet{{21, 60}}));
}

TEST(HistoryRules, StoredRangesAreDecodedOnlyIfCompleteAndOrdered) {
  const StoredRanges sent{900, 4, {{5, 9}, {20, UINT64_MAX}}, {{5, 6}}, {{10, 19}}, 77};
  std::vector<uint64_t> words = history::encode_stored_ranges(sent);
  const auto bytes = std::as_bytes(std::span(words));
  EXPECT_EQ(history::decode_stored_ranges(bytes), sent);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(history::decode_stored_ranges(bytes.first(size))) << size;
  for (const size_t word : {0, 1, 3, 4, 5}) {
    const uint64_t sound = std::exchange(words[word], UINT64_MAX);
    EXPECT_FALSE(history::decode_stored_ranges(bytes)) << word;
    words[word] = sound;
  }
}

}  // namespace
}  // namespace casbook::history_rules_test
