// An index run finds exactly what was written, or reports damage. Merges stay rare and lose
// nothing.
#include <gtest/gtest.h>

#include <set>

#include "api/book_impl.h"
#include "history/catalog.h"
#include "history/index/indexer.h"
#include "support/faulty_storage.h"
#include "support/index_runs.h"
#include "support/small_book.h"

namespace casbook::past_index_run_test {
namespace {

using namespace test_support;
using history::IndexEntry;
using history::Range;
using history::RunFile;
using test::FaultyStorage;

constexpr Range kRecords{1001, 21'000};

std::vector<uint64_t> list_lsns(const std::vector<IndexEntry>& entries, history::IndexKey key,
                                Range range) {
  std::vector<uint64_t> lsns;
  for (const IndexEntry& entry : entries)
    if (entry.key == key && range.has(entry.lsn)) lsns.push_back(entry.lsn);
  return lsns;
}

Result<RunFile> open_only_run(const FaultyStorage& disk) {
  return RunFile::open(disk, must(history::list_run_names(disk)).at(0));
}

TEST(Indexer, RefusesABookThatNamesNoJournal) {
  const test_support::SmallBook b;
  const auto catalog = std::make_shared<history::Catalog>(BookAccess::core_of(b.book));
  EXPECT_EQ(code_of(history::update_index(catalog)), Code::not_served);
}

TEST(IndexRun, FindsWhatWasWritten) {
  FaultyStorage disk(1);
  const auto entries = make_index_entries(kRecords);
  must(write_index_run(disk, kRecords, entries));
  const RunFile run = must(open_only_run(disk));
  ASSERT_GT(run.header().leaf_count, 30u);
  std::mt19937_64 random(1);
  for (int i = 0; i < 500; ++i) {
    // Every second key is a neighbour, which is usually absent.
    const history::IndexKey key = entries[random() % entries.size()].key + i % 2;
    const Range range = i % 3 ? kRecords : Range{random() % 22'000, random() % 22'000};
    auto expected = list_lsns(entries, key, range);
    ASSERT_EQ(must(run.find(key, range, SIZE_MAX)), expected) << key;
    const auto tail = std::span(expected).last(std::min<size_t>(expected.size(), 2500));
    ASSERT_EQ(must(run.find_last(key, range, 2500)), std::vector(tail.begin(), tail.end())) << key;
    expected.resize(std::min<size_t>(expected.size(), 3));
    ASSERT_EQ(must(run.find(key, range, 3)), expected) << key;
  }
  EXPECT_EQ(must(run.read_chunks()).size(), 200u);
  EXPECT_EQ(must(run.read_chunks()).back().last_lsn, kRecords.last);
}

TEST(IndexRun, FindsFewOrManyKeysAtOnce) {
  FaultyStorage disk(1);
  const auto entries = make_index_entries(kRecords);
  must(write_index_run(disk, kRecords, entries));
  const RunFile run = must(open_only_run(disk));
  for (const size_t step : {size_t{7}, entries.size() - 1}) {
    std::set<history::IndexKey> keys;
    for (size_t i = 0; i < entries.size(); i += step) keys.insert(entries[i].key);
    std::vector<uint64_t> expected;
    for (const IndexEntry& entry : entries)
      if (keys.contains(entry.key) && entry.lsn >= 5000) expected.push_back(entry.lsn);
    EXPECT_EQ(must(run.find_any(std::vector(keys.begin(), keys.end()), {5000, 99'999})), expected);
  }
}

TEST(IndexRun, IsCompleteOrAbsentAfterAnyPowerLoss) {
  const Range records{1, 3000};
  const auto entries = make_index_entries(records);
  for (uint64_t seed = 0; seed < 100; ++seed) {
    FaultyStorage disk(seed);
    disk.lose_power_at(1 + seed % 10);
    const bool is_told_durable = static_cast<bool>(write_index_run(disk, records, entries));
    disk.crash();
    if (must(history::list_run_names(disk)).empty())
      EXPECT_FALSE(is_told_durable) << seed;
    else
      EXPECT_TRUE(must(open_only_run(disk)).verify()) << seed;
    must(write_index_run(disk, records, entries));
    EXPECT_EQ(must(disk.list()).size(), 1u);
  }
}

// The first bytes of a leaf guide the binary search, which reads them without a checksum.
TEST(IndexRun, NeverMissesAnEntryBecauseOfDamage) {
  FaultyStorage disk(1);
  const Range records{1, 4000};
  const auto entries = make_index_entries(records);
  must(write_index_run(disk, records, entries));
  const std::string name = must(disk.list()).at(0);
  std::vector<std::byte> bytes = disk.content(name);
  for (size_t at = 0; at < bytes.size(); at += at % journal::kBlockBytes < 32 ? 1 : 508) {
    if (at >= sizeof(history::IndexRunHeader) && at < journal::kBlockBytes) continue;  // never read
    bytes[at] ^= std::byte{0x40};
    disk.put(name, bytes);
    bytes[at] ^= std::byte{0x40};
    const auto run = open_only_run(disk);
    ASSERT_EQ(run ? code_of(run->verify()) : code_of(run), Code::damaged) << at;
    for (size_t i = 0; run && i < entries.size(); i += 701) {
      const history::IndexKey key = entries[i].key;
      const auto expected = list_lsns(entries, key, records);
      for (const auto& found :
           {run->find(key, records, SIZE_MAX), run->find_last(key, records, SIZE_MAX),
            run->find_any({&key, 1}, records)})
        ASSERT_TRUE(!found || *found == expected) << at;
    }
  }
}

TEST(IndexRun, RefusesSwappedLeavesAndACutEnd) {
  FaultyStorage disk(1);
  must(write_index_run(disk, kRecords, make_index_entries(kRecords)));
  const std::string name = must(disk.list()).at(0);
  std::vector<std::byte> bytes = disk.content(name);
  std::swap_ranges(bytes.begin() + 4096, bytes.begin() + 8192, bytes.begin() + 8192);
  disk.put(name, bytes);
  EXPECT_EQ(code_of(must(open_only_run(disk)).find(0, kRecords, 1)), Code::damaged);
  disk.put(name, std::span(bytes).first(bytes.size() - 4096));
  EXPECT_EQ(code_of(open_only_run(disk)), Code::damaged);
}

TEST(IndexRun, MergesIntoTheRunOfAllEntries) {
  FaultyStorage disk(1);
  std::vector<RunFile> inputs;
  std::vector<IndexEntry> all;
  for (const Range records : {Range{1, 30'000}, {30'001, 30'001}, {30'002, 50'000}}) {
    const auto entries =
        records.count() == 1 ? std::vector<IndexEntry>{} : make_index_entries(records);
    all.insert(all.end(), entries.begin(), entries.end());
    must(write_index_run(disk, records, entries));
    inputs.push_back(must(RunFile::open(disk, history::IndexRunHeader{.records = records}.name())));
  }
  const history::IndexRunHeader header{.records = {1, 50'000}};
  history::RunWriter writer(disk, header);
  must(history::merge_runs(inputs, writer, [] { return false; }));
  const RunFile merged = must(RunFile::open(disk, header.name()));
  std::vector<IndexEntry> entries;
  must(merged.read_leaves(0, UINT64_MAX, entries));
  std::ranges::sort(all);
  EXPECT_TRUE(entries == all);
  EXPECT_EQ(must(merged.read_chunks()).size(), 501u);
}

TEST(IndexMerges, KeepRunsFewAndRewriteEachRecordRarely) {
  std::mt19937_64 random(1);
  std::vector<Range> runs;
  uint64_t rewritten = 0;
  uint64_t end = 0;
  while (end < uint64_t{1} << 28) {
    runs.push_back({end + 1, end + (uint64_t{16'384} << random() % 7)});
    end = runs.back().last;
    for (auto choice = history::choose_merge(runs); choice.count;
         choice = history::choose_merge(runs)) {
      const auto first = runs.begin() + static_cast<ptrdiff_t>(choice.first);
      first->last = runs[choice.first + choice.count - 1].last;
      rewritten += first->count();
      runs.erase(first + 1, first + static_cast<ptrdiff_t>(choice.count));
    }
    ASSERT_LE(runs.size(), 40u);
  }
  EXPECT_LE(rewritten, 6 * end);
}

TEST(IndexMerges, CrossNoGap) {
  const std::vector<Range> adjacent{{1, 10}, {11, 20}, {21, 30}, {31, 40}};
  EXPECT_EQ(history::choose_merge(adjacent).count, 4u);
  const std::vector<Range> parted{{1, 10}, {11, 20}, {22, 30}, {31, 40}};
  EXPECT_EQ(history::choose_merge(parted).count, 0u);
}

}  // namespace
}  // namespace casbook::past_index_run_test
