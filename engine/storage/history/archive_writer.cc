#include <algorithm>
#include <cstring>

#include <zstd.h>

#include "base/assert.h"
#include "base/error.h"
#include "history/archive_format.h"
#include "history/archive_frames.h"

namespace casbook::history {

namespace {

constexpr int kCompressionLevel = 1;
// Packed records shrink by only a third, at 100 MB/s. A book that fills a section of 512 KiB in
// less than this time needs the processor more than the space, so its next section is not
// compressed. That applies only to new records. Any later copy is compressed.
constexpr int64_t kUrgentSectionMs = 125;

}  // namespace

// Collects the frames of one section in memory, behind room for a full directory.
class ArchiveWriter::Section {
 public:
  Result<void> add(const ArchiveFrame& frame, bool is_new) {
    CASBOOK_ASSERT(!is_full());
    if (!compressor_) return Code::no_memory;
    const size_t bytes_max = ZSTD_compressBound(frame.body.size());
    if (room_.size() < used_ + bytes_max) room_ = blocks_.resize(used_ + bytes_max);
    const size_t bytes = ZSTD_compressCCtx(compressor_.get(), &room_[used_], bytes_max,
                                           frame.body.data(), frame.body.size(), level_);
    if (ZSTD_isError(bytes)) return base::error_of(Code::no_memory, ZSTD_getErrorName(bytes));
    used_ += bytes;
    if (directory_.count == 0) first_lsn_ = frame.first.lsn();
    if (is_new) dates_.add(frame.dates);
    directory_.frames[directory_.count++] = {
        .records = static_cast<uint32_t>(frame.last.lsn() - frame.first.lsn() + 1),
        .body_bytes = static_cast<uint32_t>(frame.body.size()),
        .compressed_bytes = static_cast<uint32_t>(bytes)};
    return {};
  }

  // Returns the bytes of the section, which are valid until add(), and begins the next section.
  std::span<const std::byte> take() {
    CASBOOK_ASSERT(directory_.count != 0);
    const auto frames = room_.first(used_).subspan(sizeof directory_);
    const auto bytes = room_.first(journal::round_up_to_block(directory_.bytes() + frames.size()));
    auto rest = bytes.subspan(directory_.bytes());
    if (!is_full()) std::memmove(rest.data(), frames.data(), frames.size());
    std::ranges::fill(rest.subspan(frames.size()), std::byte{});
    for (uint64_t i = 0; i < directory_.count; ++i) {
      FrameDirectory::Frame& frame = directory_.frames[i];
      const bool is_last = i + 1 == directory_.count;
      frame.stored_bytes = is_last ? static_cast<uint32_t>(rest.size()) : frame.compressed_bytes;
      frame.checksum = base::hash_bytes(rest.data(), frame.stored_bytes);
      rest = rest.subspan(frame.stored_bytes);
    }
    directory_.checksum = directory_.sum(first_lsn_);
    std::memcpy(bytes.data(), &directory_, directory_.bytes());
    const bool is_urgent = dates_.count != 0 && dates_.max_ms - dates_.min_ms < kUrgentSectionMs;
    if (is_full()) level_ = is_urgent ? ZSTD_minCLevel() : kCompressionLevel;
    dates_ = {};
    directory_.count = 0;
    used_ = sizeof directory_;
    return bytes;
  }

  bool is_full() const { return directory_.count == FrameDirectory::kFramesMax; }
  uint64_t first_lsn() const { return first_lsn_; }

 private:
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> compressor_{ZSTD_createCCtx(),
                                                                       ZSTD_freeCCtx};
  FrameDirectory directory_{};
  DiskBlocks blocks_;
  std::span<std::byte> room_;  // all of `blocks_`
  size_t used_ = sizeof directory_;
  uint64_t first_lsn_ = 0;
  Dates dates_;  // of the new records
  int level_ = kCompressionLevel;
};

ArchiveWriter::ArchiveWriter(journal::Storage& storage, const arena::FixedHeader& layout,
                             IncarnationOf incarnation_of, std::string temporary_name)
    : storage_(storage),
      layout_(layout),
      incarnation_of_(std::move(incarnation_of)),
      temporary_name_(std::move(temporary_name)),
      frames_(std::make_unique<FrameMaker>(commit::paid_cells_of(layout))),
      section_(std::make_unique<Section>()) {}

ArchiveWriter::~ArchiveWriter() {
  if (file_) (void)!storage_.remove(temporary_name_);  // else the next writer does
}

Result<void> ArchiveWriter::begin_file(Position first) {
  (void)!storage_.remove(temporary_name_);  // else create() fails
  auto file = storage_.create(temporary_name_);
  if (!file) return file.error();
  file_ = std::move(*file);
  header_ = {.magic = kArchiveMagic,
             .format = kArchiveFormat,
             .header_bytes = offsetof(ArchiveHeader, incarnation),
             .first = first,
             .file_bytes = journal::kBlockBytes,
             .layout = layout_};
  table_ = {};
  has_only_copied_items_ = true;
  return {};
}

Result<void> ArchiveWriter::add(std::span<const uint64_t> record) {
  frames_->add(record);
  return add_ended_frames();
}

Result<void> ArchiveWriter::add_ended_frames() {
  for (const ArchiveFrame& frame : frames_->take_frames())
    if (auto added = add_frame(frame, false); !added) return added;
  return {};
}

Result<void> ArchiveWriter::add_frame(const ArchiveFrame& frame, bool is_new) {
  CASBOOK_ASSERT(!file_ || frame.first.lsn() == header_.last.lsn() + 1);
  if (!file_)
    if (auto begun = begin_file(frame.first); !begun) return begun;
  if (section_->is_full())
    if (auto written = write_section(); !written) return written;
  if (auto added = section_->add(frame, is_new); !added) return added;
  has_only_copied_items_ &= frame.has_only_copied_items;
  header_.last = frame.last;
  header_.record_bytes += frame.record_bytes;
  header_.dates.add(frame.dates);
  const bool is_full = header_.record_bytes >= kArchiveRecordBytesMax ||
                       table_.count + 1 == SectionTable::kSectionsMax;
  return is_full ? finish_file() : Result<void>();
}

Result<void> ArchiveWriter::write_section() {
  CASBOOK_ASSERT(table_.count < SectionTable::kSectionsMax);
  table_.places[table_.count++] = {
      .records_before = static_cast<uint32_t>(section_->first_lsn() - header_.first.lsn()),
      .block = static_cast<uint32_t>(header_.file_bytes / journal::kBlockBytes)};
  const auto bytes = section_->take();
  const uint64_t offset = std::exchange(header_.file_bytes, header_.file_bytes + bytes.size());
  return file_->write(offset, bytes);
}

Result<void> ArchiveWriter::finish() {
  frames_->end_frame();
  if (auto added = add_ended_frames(); !added) return added;
  return file_ ? finish_file() : Result<void>();
}

Result<void> ArchiveWriter::finish_file() {
  if (auto written = write_section(); !written) return written;
  header_.checksum = sum_header(header_, kArchiveMagic);
  header_.incarnation = incarnation_of_ ? incarnation_of_(header_.last) : 0;
  header_.incarnation_checksum = sum_incarnation(header_);
  table_.checksum = sum_header(table_, header_.checksum);
  DiskBlocks blocks;
  const auto block = blocks.resize(journal::kBlockBytes);
  std::memcpy(block.data(), &header_, sizeof header_);
  std::memcpy(block.data() + sizeof header_, &table_, sizeof table_);
  if (auto written = file_->write(0, block); !written) return written;
  if (auto synced = file_->sync(); !synced) return synced;
  const FrameCheck check = has_only_copied_items_ ? FrameCheck::bodies : FrameCheck::records;
  if (auto verified = verify_unnamed_file(storage_, temporary_name_, check); !verified)
    return verified;
  if (auto renamed = storage_.rename(temporary_name_, header_.name()); !renamed) return renamed;
  file_.reset();
  return storage_.sync_directory();
}

}  // namespace casbook::history
