#include "history/index/run_writer.h"

#include <cstring>

#include "base/assert.h"
#include "base/varint.h"

namespace casbook::history {

namespace {

constexpr size_t kBlocksInWrite = 64;
constexpr size_t kLeafFullBytes = sizeof(RunBlock::body) - 2 * base::kVarintBytesMax;

}  // namespace

RunWriter::RunWriter(journal::Storage& storage, const IndexRunHeader& header,
                     const char* temporary_name)
    : storage_(storage), temporary_name_(temporary_name), header_(header) {
  CASBOOK_ASSERT(header.records.first != 0 && !header.records.is_empty());
  CASBOOK_ASSERT(header.leaf_count == 0 && header.chunk_count == 0);
  blocks_.reserve(kBlocksInWrite);
}

RunWriter::~RunWriter() {
  if (file_) (void)!storage_.remove(temporary_name_);  // else the next writer does
}

Result<void> RunWriter::flush() {
  if (!file_) {
    (void)!storage_.remove(temporary_name_);  // else create() fails
    auto file = storage_.create(temporary_name_);
    if (!file) return file.error();
    file_ = std::move(*file);
  }
  if (blocks_.empty()) return {};
  const uint64_t offset = next_block_ * sizeof(RunBlock);
  for (RunBlock& block : blocks_) block.checksum = header_.sum_block(block, next_block_++);
  auto written = file_->write(offset, std::as_bytes(std::span(blocks_)));
  blocks_.clear();
  return written;
}

Result<void> RunWriter::begin_block() {
  if (blocks_.size() == kBlocksInWrite)
    if (auto flushed = flush(); !flushed) return flushed;
  blocks_.emplace_back();
  return {};
}

// Returns how many entries fitted. It works on copies, because its stores could alias any member.
size_t RunWriter::fill_leaf(std::span<const IndexEntry> entries) {
  RunBlock& leaf = blocks_.back();
  const Range records = header_.records;
  IndexEntry previous = previous_;
  char* end = leaf.body + body_bytes_;
  size_t count = 0;
  for (; count < entries.size() && end <= leaf.body + kLeafFullBytes; ++count) {
    const IndexEntry entry = entries[count];
    CASBOOK_ASSERT(previous < entry && records.has(entry.lsn));
    end = base::put_varint(entry.key - previous.key, end);
    end = base::put_varint(entry.lsn - (entry.key == previous.key ? previous.lsn : records.first),
                           end);
    previous = entry;
  }
  leaf.count += count;
  body_bytes_ = static_cast<size_t>(end - leaf.body);
  previous_ = previous;
  return count;
}

Result<void> RunWriter::add(std::span<const IndexEntry> entries) {
  while (!entries.empty()) {
    if (body_bytes_ > kLeafFullBytes) {
      CASBOOK_ASSERT(previous_ < entries[0] && header_.records.has(entries[0].lsn));
      if (auto begun = begin_block(); !begun) return begun;
      ++header_.leaf_count;
      blocks_.back().first = previous_ = entries[0];
      blocks_.back().count = 1;
      body_bytes_ = 0;
      entries = entries.subspan(1);
    }
    entries = entries.subspan(fill_leaf(entries));
  }
  return {};
}

Result<void> RunWriter::finish(std::span<const Dates> chunks) {
  header_.chunk_count = chunks.size();
  while (!chunks.empty()) {
    if (auto begun = begin_block(); !begun) return begun;
    RunBlock& block = blocks_.back();
    block.count = std::min<uint64_t>(chunks.size(), kChunksInBlock);
    std::memcpy(block.body, chunks.data(), block.count * sizeof(Dates));
    chunks = chunks.subspan(block.count);
  }
  if (auto flushed = flush(); !flushed) return flushed;
  header_.checksum = header_.sum();
  blocks_.emplace_back();
  const auto first_block = std::as_writable_bytes(std::span(blocks_));
  std::memcpy(first_block.data(), &header_, sizeof header_);
  if (auto written = file_->write(0, first_block); !written) return written;
  if (auto synced = file_->sync(); !synced) return synced;
  if (auto renamed = storage_.rename(temporary_name_, header_.name()); !renamed) return renamed;
  file_.reset();
  return storage_.sync_directory();
}

}  // namespace casbook::history
