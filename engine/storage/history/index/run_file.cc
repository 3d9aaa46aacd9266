#include "history/index/run_file.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "base/varint.h"

namespace casbook::history {

namespace {

constexpr uint64_t kLeavesInRead = 64;

}  // namespace

Result<std::vector<std::string>> list_run_names(const journal::Storage& storage) {
  auto names = storage.list();
  if (names) std::erase_if(*names, [](const auto& name) { return !name.starts_with(kRunPrefix); });
  return names;
}

Result<RunFile> RunFile::open(const journal::Storage& storage, const std::string& name) {
  auto file = storage.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  RunFile run(std::move(*file), storage.describe() + "/" + name);
  if (auto read = run.read_header(); !read) return read.error();
  return run;
}

Error RunFile::damage(uint64_t block) const {
  return base::error_of(Code::damaged, path_ + ": block " + std::to_string(block) +
                                           " is damaged. Delete the file, and the daemon rebuilds "
                                           "this part of the index");
}

Result<void> RunFile::read_header() {
  const uint64_t blocks = bytes() / sizeof(RunBlock);
  if (blocks == 0) return damage(0);
  if (auto read = file_->read(0, std::as_writable_bytes(std::span(&header_, 1))); !read)
    return read;
  if (header_.magic != kRunMagic || header_.format != kRunFormat ||
      header_.checksum != header_.sum() || header_.name() != file_->name())
    return damage(0);
  if (records().first == 0 || header_.fingerprinted().is_empty() || header_.leaf_count > blocks ||
      header_.chunk_count / kChunksInBlock > blocks)
    return damage(0);
  if (header_.count_blocks() != blocks) return damage(std::min(blocks, header_.count_blocks()));
  return {};
}

Result<std::vector<RunBlock>> RunFile::read_blocks(uint64_t first, uint64_t count,
                                                   bool uses_cache) const {
  std::vector<RunBlock> blocks(count);
  const auto bytes = std::as_writable_bytes(std::span(blocks));
  // Whole blocks come from the disk, and anything else comes from the page cache.
  const size_t piece = uses_cache ? sizeof(RunBlock) / 2 : bytes.size();
  for (size_t at = 0; at < bytes.size(); at += piece)
    if (auto read = file_->read(first * sizeof(RunBlock) + at, bytes.subspan(at, piece)); !read)
      return read.error();
  for (uint64_t i = 0; i < count; ++i)
    if (blocks[i].checksum != header_.sum_block(blocks[i], first + i)) return damage(first + i);
  return blocks;
}

bool RunFile::decode_leaf(const RunBlock& leaf, std::vector<IndexEntry>& entries) const {
  std::string_view body(leaf.body, sizeof leaf.body);
  IndexEntry entry = leaf.first;
  for (uint64_t left = leaf.count; left != 0; --left) {
    if (!records().has(entry.lsn) || (!entries.empty() && entry <= entries.back())) return false;
    entries.push_back(entry);
    if (left == 1) return true;
    uint64_t key_step = 0;
    uint64_t lsn_step = 0;
    if (!base::take_varint(body, key_step) || !base::take_varint(body, lsn_step)) return false;
    entry = {entry.key + key_step, (key_step == 0 ? entry.lsn : records().first) + lsn_step};
  }
  return false;
}

Result<void> RunFile::read_leaves(uint64_t first, uint64_t count,
                                  std::vector<IndexEntry>& entries) const {
  CASBOOK_ASSERT(first < header_.leaf_count && count != 0);
  entries.clear();
  const bool is_search = count == 1;
  const auto leaves =
      read_blocks(1 + first, std::min(count, header_.leaf_count - first), is_search);
  if (!leaves) return leaves.error();
  for (uint64_t i = 0; i < leaves->size(); ++i)
    if (!decode_leaf((*leaves)[i], entries)) return damage(1 + first + i);
  return {};
}

// Returns the last leaf that begins at or before the entry, or leaf 0. The probes are not checked.
// A damaged one leads either to its own leaf or to an earlier one, from which the caller reads on.
// In both cases the caller reads the damaged leaf before it could miss an entry.
Result<uint64_t> RunFile::find_leaf(IndexEntry entry) const {
  uint64_t low = 0;
  for (uint64_t high = header_.leaf_count; low + 1 < high;) {
    const uint64_t middle = low + (high - low) / 2;
    const uint64_t offset = (1 + middle) * sizeof(RunBlock) + offsetof(RunBlock, first);
    IndexEntry first;
    if (auto read = file_->read(offset, std::as_writable_bytes(std::span(&first, 1))); !read)
      return read.error();
    (first <= entry ? low : high) = middle;
  }
  return low;
}

Result<std::vector<uint64_t>> RunFile::find(IndexKey key, Range range, size_t count_max) const {
  CASBOOK_ASSERT(count_max != 0);
  const IndexEntry least{key, range.first};
  const IndexEntry greatest{key, range.last};
  const auto first_leaf = find_leaf(least);
  if (!first_leaf) return first_leaf.error();
  std::vector<uint64_t> lsns;
  std::vector<IndexEntry> entries;
  for (uint64_t leaf = *first_leaf; leaf < header_.leaf_count; ++leaf) {
    if (auto read = read_leaves(leaf, 1, entries); !read) return read.error();
    for (const IndexEntry& entry : entries) {
      if (entry > greatest) return lsns;
      if (entry >= least) lsns.push_back(entry.lsn);
      if (lsns.size() == count_max) return lsns;
    }
  }
  return lsns;
}

Result<std::vector<uint64_t>> RunFile::find_last(IndexKey key, Range range,
                                                 size_t count_max) const {
  CASBOOK_ASSERT(count_max != 0);
  const IndexEntry least{key, range.first};
  const IndexEntry greatest{key, range.last};
  const auto last_leaf = find_leaf(greatest);
  if (!last_leaf) return last_leaf.error();
  std::vector<uint64_t> lsns;
  std::vector<IndexEntry> entries;
  // It begins with the leaf after that one, to check the probe that ended the search.
  for (uint64_t leaf = std::min(*last_leaf + 2, header_.leaf_count); leaf-- > 0;) {
    if (auto read = read_leaves(leaf, 1, entries); !read) return read.error();
    for (size_t i = entries.size(); i-- > 0 && lsns.size() < count_max;)
      if (least <= entries[i] && entries[i] <= greatest) lsns.push_back(entries[i].lsn);
    if (lsns.size() == count_max || entries.front() <= least) break;
  }
  std::ranges::reverse(lsns);
  return lsns;
}

Result<std::vector<uint64_t>> RunFile::find_any(std::span<const IndexKey> keys, Range range) const {
  CASBOOK_ASSERT(std::ranges::is_sorted(keys));
  constexpr uint64_t kLeavesWorthARead = 16;
  const uint64_t count = keys.size() * kLeavesWorthARead > header_.leaf_count ? kLeavesInRead : 1;
  std::vector<uint64_t> lsns;
  std::vector<IndexEntry> entries;
  for (uint64_t leaf = 0; !keys.empty() && leaf < header_.leaf_count; leaf += count) {
    const auto first_leaf = find_leaf({keys[0], 0});
    if (!first_leaf) return first_leaf.error();
    leaf = std::max(leaf, *first_leaf);
    if (auto read = read_leaves(leaf, count, entries); !read) return read.error();
    for (const IndexEntry& entry : entries) {
      while (!keys.empty() && keys[0] < entry.key) keys = keys.subspan(1);
      if (!keys.empty() && keys[0] == entry.key && range.has(entry.lsn)) lsns.push_back(entry.lsn);
    }
  }
  return lsns;
}

Result<std::vector<Dates>> RunFile::read_chunks() const {
  const uint64_t first = 1 + header_.leaf_count;
  const auto blocks = read_blocks(first, header_.count_blocks() - first);
  if (!blocks) return blocks.error();
  std::vector<Dates> chunks(header_.chunk_count);
  uint64_t next_lsn = records().first;
  for (uint64_t i = 0; i < chunks.size(); ++i) {
    const RunBlock& block = (*blocks)[i / kChunksInBlock];
    Dates& chunk = chunks[i];
    std::memcpy(&chunk, block.body + i % kChunksInBlock * sizeof(Dates), sizeof(Dates));
    const Range lsns{chunk.first_lsn, chunk.last_lsn};
    if (lsns.first < next_lsn || lsns.last > records().last || chunk.count == 0 ||
        chunk.count > lsns.count())
      return damage(first + i / kChunksInBlock);
    next_lsn = lsns.last + 1;
  }
  return chunks;
}

Result<void> RunFile::verify() const {
  std::vector<IndexEntry> entries;
  for (uint64_t leaf = 0; leaf < header_.leaf_count; leaf += kLeavesInRead)
    if (auto read = read_leaves(leaf, kLeavesInRead, entries); !read) return read;
  const auto chunks = read_chunks();
  return chunks ? Result<void>() : chunks.error();
}

}  // namespace casbook::history
