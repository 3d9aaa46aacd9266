#include "history/index/run_writer.h"

#include <cstring>

#include "base/assert.h"
#include "base/varint.h"

namespace casbook::past {

namespace {

constexpr size_t kBlocksInWrite = 64;
constexpr size_t kLeafFullBytes = sizeof(RunBlock::body) - 2 * base::kVarintBytesMax;

}  // namespace

RunWriter::RunWriter(journal::Storage& storage, const RunHeader& header, const char* temporary_name)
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

Result<void> RunWriter::add(std::span<const IndexEntry> entries) {
  for (const IndexEntry& entry : entries) {
    CASBOOK_ASSERT(previous_ < entry && header_.records.has(entry.lsn));
    if (body_bytes_ > kLeafFullBytes) {
      if (auto begun = begin_block(); !begun) return begun;
      ++header_.leaf_count;
      blocks_.back().first = entry;
      body_bytes_ = 0;
    } else {
      char* const body = blocks_.back().body;
      const uint64_t base_lsn = entry.key == previous_.key ? previous_.lsn : header_.records.first;
      char* end = base::put_varint(entry.key - previous_.key, body + body_bytes_);
      end = base::put_varint(entry.lsn - base_lsn, end);
      body_bytes_ = static_cast<size_t>(end - body);
    }
    ++blocks_.back().count;
    previous_ = entry;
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

}  // namespace casbook::past
