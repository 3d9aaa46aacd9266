// The small files of one block: their bytes are those of FORMAT.md, by code of its own, and
// whatever is wrong with one is named.
#include <algorithm>
#include <cstring>
#include <functional>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/hash.h"
#include "journal/block_file.h"
#include "journal/state_file.h"
#include "support/faulty_storage.h"
#include "support/small_book.h"
#include "transport/peer_disks.h"

namespace casbook::test::journal_block_file_test {
namespace {

using namespace test_support;
using journal::kBlockBytes;
using testing::HasSubstr;

using Bytes = std::vector<std::byte>;

Bytes bytes_of(const journal::Storage& storage, const std::string& name) {
  Bytes bytes(kBlockBytes);
  must(must(storage.open(name, journal::Storage::Access::read))->read(0, bytes));
  return bytes;
}
void put(FaultyStorage& storage, const std::string& name, const Bytes& bytes) {
  (void)!storage.remove(name);
  auto file = must(storage.create(name));
  alignas(kBlockBytes) std::byte block[kBlockBytes] = {};
  std::memcpy(block, bytes.data(), bytes.size());
  if (!bytes.empty()) must(file->write(0, block));
}
uint64_t word(const Bytes& bytes, size_t offset) {
  uint64_t value;
  std::memcpy(&value, bytes.data() + offset, sizeof value);
  return value;
}
uint32_t half(const Bytes& bytes, size_t offset) {
  return static_cast<uint32_t>(word(bytes, offset));
}

struct BlockCase {
  const char* name;
  const char* magic;  // and a zero
  size_t checksum_at;
  std::function<Result<void>(FaultyStorage&)> write, read;
  bool keeps_room = false;
};
void PrintTo(const BlockCase& block, std::ostream* out) { *out << block.name; }

class BlockFiles : public testing::TestWithParam<BlockCase> {
 protected:
  BlockFiles() { must(GetParam().write(disk_)); }
  Result<void> read() { return GetParam().read(disk_); }
  Bytes bytes() { return bytes_of(disk_, GetParam().name); }
  // What is said of it with that change.
  Error refusal(const std::function<void(Bytes&)>& change) {
    Bytes changed = bytes();
    change(changed);
    FaultyStorage disk(2);
    put(disk, GetParam().name, changed);
    auto read = GetParam().read(disk);
    return read ? Error{} : read.error();
  }

  FaultyStorage disk_{1};
};

template <class T>
Result<void> outcome_of(const Result<T>& result) {
  return result ? Result<void>() : result.error();
}

const BlockCase kCases[] = {
    {.name = "state",
     .magic = "CBOOKST",
     .checksum_at = 64,
     .write =
         [](FaultyStorage& disk) {
           return journal::write_state(disk, {.journal_id = 7, .reserved_term = 3, .node = 2});
         },
     .read = [](FaultyStorage& disk) { return outcome_of(journal::read_state(disk)); },
     .keeps_room = true},
    {.name = "peers",
     .magic = "CBOOKPE",
     .checksum_at = 1040,
     .write =
         [](FaultyStorage& disk) {
           auto peers = must(transport::PeerDisks::open(disk));
           uint64_t node = 1;
           while (peers.known(node) != 0) ++node;
           return peers.admit(node, 55) ? Result<void>() : Result<void>(*peers.failure());
         },
     .read = [](FaultyStorage& disk) { return outcome_of(transport::PeerDisks::open(disk)); }},
};
INSTANTIATE_TEST_SUITE_P(Of, BlockFiles, testing::ValuesIn(kCases),
                         [](const auto& given) { return std::string(given.param.name); });

TEST_P(BlockFiles, HaveTheBytesOfTheFormat) {
  const Bytes block = bytes();
  EXPECT_EQ(std::memcmp(block.data(), GetParam().magic, 8), 0);
  EXPECT_EQ(half(block, 8), 1u) << "format";
  const size_t checksum_at = GetParam().checksum_at;
  EXPECT_EQ(word(block, checksum_at), base::hash_bytes(block.data(), checksum_at, word(block, 0)));
  constexpr size_t kTrailerAt = kBlockBytes - 8;
  for (size_t at = checksum_at + 8; at < kTrailerAt; ++at) ASSERT_EQ(block[at], std::byte{0}) << at;
  EXPECT_EQ(word(block, kTrailerAt), base::hash_bytes(block.data(), kTrailerAt, 2));
  Bytes twice = block;
  twice.insert(twice.end(), block.begin(), block.end());
  EXPECT_TRUE(disk_.content(GetParam().name) == twice);
}

TEST_P(BlockFiles, SurviveDamageToOneCopyAndAreMended) {
  const std::string name = GetParam().name;
  const Bytes sound = disk_.content(name);
  EXPECT_FALSE(must(journal::mend_block_file(disk_, name)));
  for (size_t at = 0; at < sound.size(); at += 4) {
    Bytes damaged = sound;
    damaged[at] ^= std::byte{4};
    disk_.put(name, damaged);
    ASSERT_TRUE(read()) << at;
    ASSERT_TRUE(must(journal::mend_block_file(disk_, name))) << at;
    ASSERT_TRUE(disk_.content(name) == sound) << at;
  }
  Bytes zeroed = sound;
  std::fill_n(zeroed.begin(), kBlockBytes, std::byte{0});
  disk_.put(name, zeroed);
  EXPECT_TRUE(read());
  zeroed[kBlockBytes + 20] ^= std::byte{1};
  disk_.put(name, zeroed);
  EXPECT_EQ(read().error().code, Code::damaged);
  EXPECT_EQ(journal::mend_block_file(disk_, name).error().code, Code::damaged);
}

TEST_P(BlockFiles, AreNotCalledDamagedIfTheIntactCopyCannotBeReadOnce) {
  const std::string name = GetParam().name;
  const Bytes sound = disk_.content(name);
  for (const uint64_t intact : {0, 1}) {
    Bytes damaged = sound;
    damaged[(1 - intact) * kBlockBytes + 20] ^= std::byte{1};
    disk_.put(name, damaged);
    const Fault fault{only(Operation::read), intact + 1, ENXIO};
    disk_.fail(fault);
    EXPECT_EQ(code_of(read()), Code::io_error);
    disk_.fail(fault);
    EXPECT_EQ(code_of(journal::mend_block_file(disk_, name)), Code::io_error);
    EXPECT_TRUE(must(journal::mend_block_file(disk_, name)));
    EXPECT_TRUE(disk_.content(name) == sound);
  }
}

// An earlier release writes only the first block of the temporary file that it finds.
TEST(StateFile, OfAnEarlierReleaseWinsOverASecondCopyThatWasLeftThere) {
  FaultyStorage disk(1);
  must(journal::write_state(disk, {.journal_id = 7, .reserved_term = 3}));
  Bytes mixed = disk.content("state");
  must(journal::write_state(disk, {.journal_id = 7, .reserved_term = 9}));
  std::copy_n(disk.content("state").begin(), kBlockBytes - 8, mixed.begin());
  std::fill_n(mixed.begin() + kBlockBytes - 8, 8, std::byte{0});
  disk.put("state", mixed);
  EXPECT_FALSE(must(journal::mend_block_file(disk, "state")));
  EXPECT_EQ(must(journal::read_state(disk)).reserved_term, 9u);
}

TEST_P(BlockFiles, SayWhatIsWrongWithThem) {
  const Error magic = refusal([](Bytes& b) { b[0] ^= std::byte{1}; });
  EXPECT_EQ(magic.code, Code::damaged);
  EXPECT_THAT(magic.detail, HasSubstr(": the file is not a "));
  const Error newer = refusal([](Bytes& b) { b[8] = std::byte{2}; });
  EXPECT_EQ(newer.code, Code::format_newer);
  EXPECT_THAT(newer.detail, HasSubstr("has format 2, but this release reads format 1"));
  EXPECT_EQ(refusal([](Bytes& b) { b[8] = std::byte{0}; }).code, Code::format_older);
  for (size_t at = 12; at < GetParam().checksum_at + 8; ++at) {
    const Error flipped = refusal([at](Bytes& b) { b[at] ^= std::byte{0x10}; });
    ASSERT_EQ(flipped.code, Code::damaged) << at;
    ASSERT_THAT(flipped.detail, HasSubstr(": the checksum does not match")) << at;
  }
  const Error cut = refusal([](Bytes& b) { b.clear(); });
  EXPECT_EQ(cut.code, Code::damaged);
  EXPECT_THAT(cut.detail, HasSubstr(std::string("/") + GetParam().name + ": the file is too"));
}

TEST_P(BlockFiles, LeaveNothingBesideOrRoomForTheNext) {
  const std::vector<std::string> names = must(disk_.list());
  const std::string temporary = std::string(GetParam().name) + ".new";
  EXPECT_EQ(std::count(names.begin(), names.end(), temporary), GetParam().keeps_room ? 1 : 0);
  // What a crash left there is in nobody's way.
  put(disk_, temporary, Bytes(kBlockBytes, std::byte{0xff}));
  must(GetParam().write(disk_));
  EXPECT_TRUE(read());
}

// The former one or the next, whenever the power goes.
TEST_P(BlockFiles, AreWholeWhenThePowerGoes) {
  for (uint64_t nth = 1; nth <= 8; ++nth)
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      FaultyStorage disk(seed);
      must(GetParam().write(disk));
      disk.lose_power_at(nth);
      (void)!GetParam().write(disk);
      disk.crash();
      ASSERT_TRUE(GetParam().read(disk)) << "change " << nth << ", seed " << seed;
    }
}

}  // namespace
}  // namespace casbook::test::journal_block_file_test
