// Fuzzes index runs with arbitrary bytes and valid checksums. A search must stay within the file
// and its records, and a merge must write a valid run or report damage.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include "support/index_runs.h"

#include <gtest/gtest.h>

#include <cstring>

#include "history/index/indexer.h"
#include "support/child_process.h"
#include "support/faulty_storage.h"
#include "support/run_settings.h"

namespace casbook::index_runs_test {
namespace {

using namespace test_support;

constexpr history::Range kRecords{101, 1600};

void spoil(std::vector<std::byte>& bytes, std::mt19937_64& random) {
  std::vector<history::RunBlock> blocks(bytes.size() / sizeof(history::RunBlock));
  for (uint64_t changes = 1 + random() % 3; changes > 0; --changes) {
    const size_t inside =
        random() % (random() % 2 ? sizeof(history::IndexRunHeader) : journal::kBlockBytes);
    bytes[random() % blocks.size() * journal::kBlockBytes + inside] =
        static_cast<std::byte>(random());
  }
  history::IndexRunHeader header;
  std::memcpy(&header, bytes.data(), sizeof header);
  header.checksum = header.sum();
  std::memcpy(blocks.data(), bytes.data(), bytes.size());
  for (size_t i = 1; i < blocks.size(); ++i) blocks[i].checksum = header.sum_block(blocks[i], i);
  std::memcpy(bytes.data(), blocks.data(), bytes.size());
  std::memcpy(bytes.data(), &header, sizeof header);
}

// Returns whether the run could be merged.
bool search_and_merge(const history::RunFile& run) {
  for (const history::IndexKey key : {0u, 7u, 50u}) {
    const auto found = run.find(key, {0, UINT64_MAX}, SIZE_MAX);
    for (const uint64_t lsn : found ? *found : std::vector<uint64_t>{})
      EXPECT_TRUE(kRecords.has(lsn));
  }
  test::FaultyStorage other(1);
  const history::IndexRunHeader header{.records = kRecords};
  history::RunWriter writer(other, header);
  const auto merged = history::merge_runs({&run, 1}, writer, [] { return false; });
  EXPECT_EQ(merged ? code_of(must(history::RunFile::open(other, header.name())).verify())
                   : code_of(merged),
            merged ? kDone : Code::damaged);
  return static_cast<bool>(merged);
}

TEST(IndexRuns, WithAnyBytesAreReadOrRefused) {
  test::FaultyStorage disk(1);
  must(write_index_run(disk, kRecords, make_index_entries(kRecords)));
  const std::string name = must(disk.list()).at(0);
  const std::vector<std::byte> whole = disk.content(name);
  uint64_t merged = 0;
  uint64_t refused = 0;
  const uint64_t count = scaled_count(500);
  const uint64_t first = first_seed();
  for (uint64_t seed = first; seed < first + count; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<std::byte> bytes = whole;
    spoil(bytes, random);
    disk.put(name, bytes);
    const auto run = history::RunFile::open(disk, name);
    ++(run && search_and_merge(*run) ? merged : refused);
    ASSERT_FALSE(HasFailure()) << "CASBOOK_SEED=" << seed;
  }
  EXPECT_GT(merged, 0u);
  EXPECT_GT(refused, 0u);
}

}  // namespace
}  // namespace casbook::index_runs_test
