// Which segments a node may leave unread when it starts.
#include <gtest/gtest.h>

#include "raft/log_start.h"

namespace casbook::raft::raft_log_start_test {
namespace {

// Each pair is the first index and the first LSN of a segment.
using Beginnings = std::vector<std::pair<uint64_t, uint64_t>>;

size_t count_skipped(const Beginnings& beginnings, const LogStart& start) {
  std::vector<journal::Segment> segments(beginnings.size());
  for (size_t i = 0; i < segments.size(); ++i)
    std::tie(segments[i].header.first_index, segments[i].header.next_lsn) = beginnings[i];
  return count_skipped_segments(segments, start);
}

Beginnings make_even() { return {{1, 1}, {100, 1000}, {200, 2000}, {300, 3000}, {400, 4000}}; }

TEST(SkippedSegments, AreNoneWithoutACommittedIndexOrAnArena) {
  EXPECT_EQ(count_skipped({}, {450, 4500}), 0u);
  EXPECT_EQ(count_skipped(make_even(), {0, 4500}), 0u);
  EXPECT_EQ(count_skipped(make_even(), {450, 0}), 0u);
}

TEST(SkippedSegments, EndBeforeWhatIsCommittedAndApplied) {
  EXPECT_EQ(count_skipped(make_even(), {400, 4000}), 3u);
  EXPECT_EQ(count_skipped(make_even(), {399, 4000}), 2u);
  EXPECT_EQ(count_skipped(make_even(), {400, 2999}), 1u);
}

TEST(SkippedSegments, LeaveEntriesForFollowersThatLag) {
  EXPECT_EQ(count_skipped(make_even(), {450, 4500, 1'000'000}), 2u);
  EXPECT_EQ(count_skipped(make_even(), {450, 4500, 3'000'000}), 0u);
}

TEST(SkippedSegments, LeaveARecordAfterRestartsWithoutPayments) {
  EXPECT_EQ(count_skipped({{1, 1}, {100, 1000}, {200, 2000}, {201, 2000}}, {201, 2000}), 1u);
}

TEST(SkippedSegments, NeverEndAtOneThatWasReplaced) {
  EXPECT_EQ(count_skipped({{1, 1}, {100, 1000}, {200, 1400}, {150, 1500}}, {450, 4500}), 1u);
}

}  // namespace
}  // namespace casbook::raft::raft_log_start_test
