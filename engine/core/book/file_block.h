// The blocks in which a book stores its record of payment files. files/README.md has their formats.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <casbook/payment.h>

#include "base/assert.h"
#include "base/hash.h"

namespace casbook::book {

constexpr size_t kFileBlockBytes = 88;
constexpr size_t kFileBlocksInCommit = 3;  // So many fit into a descriptor.
constexpr size_t kFileBlocksInCallMax = 512;

// The blocks of a series are numbered from 0.
struct FileBlockKey {
  uint64_t series = 0;
  uint64_t index = 0;
};

struct FileBlock {
  Position position;  // of the commit that wrote it
  std::string bytes;
};

// The fixed names of the record: its lease, and the series that have fixed numbers.

// A run that gives its orders their IDs holds this lease, whose token guards its payments.
constexpr std::string_view kMessageLease = "casbook.apply.pain.001";
// So does a table or an import. Its IDs are its own, so the lease's value contains this
// text.
constexpr std::string_view kOwnIdsMark = "with its own IDs";

constexpr uint64_t kCatalogSeries = 1;
constexpr uint64_t kOlderFilesSeries = 2;
constexpr uint64_t kUnrecordedSeries = 3;
constexpr uint64_t kFirstWithdrawalSeries = 256;
constexpr uint64_t kWithdrawalSeriesCount = 64;
// Any other series is named by a hash. It is a blob if it begins as a zstd frame does.
constexpr uint64_t kFirstHashedSeries = kFirstWithdrawalSeries + kWithdrawalSeriesCount;
constexpr std::string_view kBlobMagic = "\x28\xb5\x2f\xfd";

constexpr bool is_withdrawal_series(uint64_t series) {
  return series - kFirstWithdrawalSeries < kWithdrawalSeriesCount;
}

// A link block adds an entry of the record to a series.
constexpr uint64_t kLinkFormat = 1;
constexpr uint64_t kBlobBytesMax = 64 << 20;

// A later format keeps these five numbers.
struct LinkBlock {
  uint64_t format = kLinkFormat;
  uint64_t blob_series = 0;
  uint64_t blob_bytes = 0;
  uint64_t run = 0;  // random, and the same when the run begins and ends
  uint64_t is_end = 0;
};

std::string encode_link(const LinkBlock& link);
// Returns nothing if the block cannot be a link of any format.
std::optional<LinkBlock> decode_link(std::string_view bytes);

constexpr uint64_t count_blocks(uint64_t bytes) {
  return (bytes + kFileBlockBytes - 1) / kFileBlockBytes;
}
// Returns the bytes of the blob, or nothing if these blocks are not that blob.
std::optional<std::string> join_blob(std::span<const FileBlock> blocks, uint64_t series,
                                     uint64_t bytes);

// A withdrawal block lists the rows that a corrected table has withdrawn.

// Names the table that has withdrawn a key. Version 0 means that the key is in force.
struct Withdrawal {
  uint64_t tag = 0;
  uint64_t version = 0;
};

struct WithdrawalBlock {
  Withdrawal by;
  std::array<uint64_t, 9> keys{};  // The last key is repeated to fill the block.
};
static_assert(sizeof(WithdrawalBlock) == kFileBlockBytes);

inline WithdrawalBlock decode_withdrawals(std::string_view bytes) {
  WithdrawalBlock block;
  CASBOOK_ASSERT(bytes.size() == sizeof block);
  std::memcpy(&block, bytes.data(), sizeof block);
  return block;
}

// Returns the key that a correction withdraws if it no longer has a row with this canonical ID.
inline uint64_t hash_row_id(std::string_view id) {
  return base::hash_bytes(id.data(), id.size(), 0);
}

}  // namespace casbook::book
