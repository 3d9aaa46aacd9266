// A reader that skips to a record arrives at the entry that a reader from the beginning finds.
#include <gtest/gtest.h>

#include <random>

#include "journal/entry_reader.h"
#include "journal/paced_storage.h"
#include "support/copied_log.h"
#include "support/faulty_storage.h"

namespace casbook::journal_skip_test {
namespace {

using namespace test_support;

constexpr uint64_t kJournalId = 7;

void append_large(CopiedLog& log, uint64_t term, size_t bytes) {
  const auto small = CopiedLog::make(1, term, log.log().next_lsn());
  auto large = std::make_shared<raft::LogEntry>(*small);
  large->index = log.log().last_index() + 1;
  large->body.resize(bytes);
  log.log().append(std::vector<raft::EntryPtr>{large});
}

// Has small and large entries in several segments, and tails that later terms have replaced.
void fill(CopiedLog& log, std::mt19937_64& random) {
  for (uint64_t term = 2; term < 8; ++term) {
    log.append(100 + random() % 300, term);
    for (uint64_t large = random() % 6; large > 0; --large)
      append_large(log, term, 20'000 + random() % 900'000);
    log.append(60, term);
    must(log.drive());
    if (term % 2 == 0) log.replace(log.log().last_index() - random() % 50, 5, term + 1);
    must(log.drive());
  }
}

TEST(JournalSkip, ArrivesAtTheEntryOfEachRecord) {
  std::mt19937_64 random(3);
  test::FaultyStorage disk(1);
  CopiedLog log(disk, kJournalId);
  must(log.open(journal::kSegmentBytesMin));
  fill(log, random);
  const auto segments = must(journal::list_segments(disk, kJournalId));
  ASSERT_GT(segments.size(), 4u);
  std::vector<uint64_t> checksums{0};  // of the entry of each LSN
  journal::EntryReader whole(disk, segments);
  while (const auto entry = must(whole.next()))
    checksums.insert(checksums.end(), entry->header.count, entry->header.checksum);
  for (const uint64_t stride_max : {5u, 40u, 400u, 900u, 3000u}) {
    journal::EntryReader reader(disk, segments);
    for (uint64_t lsn = 1 + random() % stride_max; lsn < checksums.size();
         lsn = reader.end().next_lsn + random() % stride_max) {
      must(reader.skip_to(lsn));
      auto entry = must(reader.next());
      if (entry && entry->header.count == 0) entry = must(reader.next());  // a barrier
      ASSERT_TRUE(entry) << lsn;
      ASSERT_EQ(entry->header.checksum, checksums[lsn]) << lsn;
    }
  }
}

TEST(JournalSkip, NeedsOneReadWithTheWritersHintAndIgnoresAWrongHint) {
  std::mt19937_64 random(4);
  test::FaultyStorage disk(1);
  CopiedLog log(disk, kJournalId);
  must(log.open(journal::kSegmentBytesMin));
  fill(log, random);
  const auto segments = must(journal::list_segments(disk, kJournalId));
  const auto offsets = journal::EntryOffsets::share(disk.describe());
  uint64_t reads = 0;
  const journal::PacedStorage counted(disk, [&](uint64_t) {
    ++reads;
    return Result<void>();
  });
  const auto find_checksum = [&](journal::EntryHint hint, uint64_t lsn) {
    journal::EntryReader reader(counted, segments);
    must(reader.try_jump(hint, lsn));
    must(reader.skip_to(lsn));
    auto entry = must(reader.next());
    while (entry && entry->header.count == 0) entry = must(reader.next());
    return entry ? entry->header.checksum : 0;
  };
  journal::EntryReader whole(disk, segments);
  while (const auto entry = must(whole.next())) {
    if (entry->header.count == 0) continue;
    const uint64_t lsn = entry->header.first_lsn + random() % entry->header.count;
    reads = 0;
    ASSERT_EQ(find_checksum(offsets->find(lsn), lsn), entry->header.checksum) << lsn;
    ASSERT_EQ(reads, 1u) << lsn;
    if (random() % 16 != 0) continue;
    const journal::EntryHint wrong = offsets->find(random() % log.log().next_lsn());
    ASSERT_EQ(find_checksum(wrong, lsn), entry->header.checksum) << lsn;
  }
}

}  // namespace
}  // namespace casbook::journal_skip_test
