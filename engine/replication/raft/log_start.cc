#include "raft/log_start.h"

#include "base/assert.h"

namespace casbook::raft {

namespace {

// Each start of a daemon begins a segment, so the sizes of the files say little.
uint64_t estimate_bytes_between(const journal::SegmentHeader& from,
                                const journal::SegmentHeader& to) {
  constexpr uint64_t kUsualRecordBytes = 100;
  CASBOOK_ASSERT(from.first_index < to.first_index && from.next_lsn < to.next_lsn);
  return (to.first_index - from.first_index) * journal::kBlockBytes +
         (to.next_lsn - from.next_lsn) * kUsualRecordBytes;
}

}  // namespace

size_t count_skipped_segments(std::span<const journal::Segment> segments, const LogStart& start) {
  const journal::SegmentHeader* first_needed = nullptr;
  uint64_t next_first_index = UINT64_MAX;
  for (size_t count = segments.size(); count-- > 0;) {
    const journal::SegmentHeader& header = segments[count].header;
    if (header.first_index >= next_first_index) continue;  // A later segment has replaced it.
    next_first_index = header.first_index;
    if (header.first_index > start.committed_index || header.next_lsn > start.applied_lsn) continue;
    if (!first_needed) first_needed = &header;
    if (header.next_lsn < first_needed->next_lsn &&
        estimate_bytes_between(header, *first_needed) >= start.kept_bytes)
      return count;
  }
  return 0;
}

}  // namespace casbook::raft
