// The bytes of an index run: a header, leaves of sorted entries, and the dates of chunks of
// records. journal/FORMAT.md, "Index", has the tables.
#pragma once

#include <cinttypes>
#include <cstdio>
#include <string>

#include "base/hash.h"
#include "history/calendar.h"
#include "history/index/keys.h"
#include "history/selection.h"
#include "journal/storage.h"

namespace casbook::history {

constexpr uint64_t kRunMagic = 0x58494b4f4f4243;  // "CBOOKIX"
constexpr uint64_t kRunFormat = 1;  // Bump it when a byte or a key changes its meaning.
constexpr std::string_view kRunPrefix = "run-";

struct IndexEntry {
  IndexKey key = 0;
  uint64_t lsn = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr): it misreads the generated comparison
  auto operator<=>(const IndexEntry&) const = default;
};

struct alignas(journal::kBlockBytes) RunBlock {
  uint64_t checksum;
  uint64_t count;    // of entries or of chunks
  IndexEntry first;  // of a leaf
  char body[journal::kBlockBytes - 32];
};
static_assert(sizeof(RunBlock) == journal::kBlockBytes && offsetof(RunBlock, body) == 32);
static_assert(std::has_unique_object_representations_v<RunBlock>);

constexpr uint64_t kChunksInBlock = 101;
static_assert(kChunksInBlock * sizeof(Dates) <= sizeof(RunBlock::body));

struct IndexRunHeader {
  uint64_t magic = kRunMagic;
  uint64_t format = kRunFormat;
  Range records{};
  Dates dates{};
  uint64_t fingerprint = 0;  // of the records in fingerprinted()
  uint64_t leaf_count = 0;
  uint64_t chunk_count = 0;
  uint64_t checksum = 0;

  // Returns the last dated record and those after it, which tell one history from another.
  Range fingerprinted() const { return {std::max(dates.last_lsn, records.first), records.last}; }
  uint64_t count_blocks() const {
    return 1 + leaf_count + (chunk_count + kChunksInBlock - 1) / kChunksInBlock;
  }
  std::string name() const {
    char text[48];
    std::snprintf(text, sizeof text, "%020" PRIu64 "-%020" PRIu64, records.first, records.last);
    return std::string(kRunPrefix) + text;
  }
  uint64_t sum() const {
    return base::hash_bytes(this, offsetof(IndexRunHeader, checksum), kRunMagic);
  }
  // A block of another run, or from another place in this run, has another sum.
  uint64_t sum_block(const RunBlock& block, uint64_t number) const {
    const uint64_t place[] = {records.first, records.last, fingerprint, number};
    return base::hash_bytes(reinterpret_cast<const char*>(&block) + sizeof block.checksum,
                            sizeof block - sizeof block.checksum,
                            base::hash_bytes(place, sizeof place));
  }
};
static_assert(offsetof(IndexRunHeader, dates) == 32 && offsetof(IndexRunHeader, fingerprint) == 72);
static_assert(sizeof(IndexRunHeader) == 104 &&
              std::has_unique_object_representations_v<IndexRunHeader>);

}  // namespace casbook::history
