#include <cstring>

#include <zstd.h>

#include "base/assert.h"
#include "base/error.h"
#include "history/archive_format.h"

namespace casbook::past {

namespace {

// A lookup decompresses one frame, which has about 200 payments.
constexpr uint64_t kFrameBytes = 16 << 10;
constexpr int kCompressionLevel = 1;
// Packed records shrink by only a third, at 100 MB/s. A book that fills a section of 2 MiB in less
// than this time needs the processor more than the space, so its next section is not compressed.
// That applies only to new records, which come with their source. Any later copy is compressed.
constexpr int64_t kHurriedSectionMs = 500;

}  // namespace

// Collects the frames of one section in memory.
class ArchiveWriter::Section {
 public:
  explicit Section(const arena::FixedHeader& layout) : paid_(commit::paid_cells_of(layout)) {}

  // Returns false if the frame is full, or has records of another term.
  bool add_to_frame(std::span<const uint64_t> record, const journal::BodyRecord* source) {
    if (!body_) {
      body_.emplace(journal::BodyForm::packed, paid_, std::as_writable_bytes(std::span(room_)));
      if (directory_.count == 0) first_lsn_ = position_in(record).lsn();
    }
    if (source) dates_.add(position_in(record).lsn(), date_in(record));
    if (source && !source->item.empty()) return body_->copy(*source, kFrameBytes);
    if (commit::PaymentImage payment; log::find_payment_words(paid_, record, payment))
      return body_->add(payment, position_in(record).lsn(), kFrameBytes);
    return body_->add(record, kFrameBytes);
  }

  Result<void> end_frame() {
    CASBOOK_ASSERT(body_ && body_->count() != 0 && !is_full());
    if (!compressor_) return Code::no_memory;
    const size_t body_bytes = body_->finish();
    const size_t used = frames_.size();
    frames_.resize(used + ZSTD_compressBound(body_bytes));
    const size_t bytes = ZSTD_compressCCtx(compressor_.get(), &frames_[used], frames_.size() - used,
                                           room_.data(), body_bytes, level_);
    if (ZSTD_isError(bytes)) return base::error_of(Code::no_memory, ZSTD_getErrorName(bytes));
    frames_.resize(used + bytes);
    directory_.frames[directory_.count++] = {.records = body_->count(),
                                             .body_bytes = static_cast<uint32_t>(body_bytes),
                                             .compressed_bytes = static_cast<uint32_t>(bytes)};
    body_.reset();
    return {};
  }

  // Returns the bytes of the section in `blocks`, which is empty, and begins the next section.
  std::span<const std::byte> take(DiskBlocks& blocks) {
    CASBOOK_ASSERT(!body_ && directory_.count != 0);
    const auto bytes = blocks.resize(directory_.bytes() + frames_.size());
    auto rest = bytes.subspan(directory_.bytes());
    std::memcpy(rest.data(), frames_.data(), frames_.size());
    for (uint64_t i = 0; i < directory_.count; ++i) {
      FrameDirectory::Frame& frame = directory_.frames[i];
      const bool is_last = i + 1 == directory_.count;
      frame.stored_bytes = is_last ? static_cast<uint32_t>(rest.size()) : frame.compressed_bytes;
      frame.checksum = base::hash_bytes(rest.data(), frame.stored_bytes);
      rest = rest.subspan(frame.stored_bytes);
    }
    directory_.checksum = directory_.sum(first_lsn_);
    std::memcpy(bytes.data(), &directory_, directory_.bytes());
    const bool is_hurried = dates_.count != 0 && dates_.max_ms - dates_.min_ms < kHurriedSectionMs;
    if (is_full()) level_ = is_hurried ? ZSTD_minCLevel() : kCompressionLevel;
    dates_ = {};
    directory_.count = 0;
    frames_.clear();
    return bytes;
  }

  bool is_full() const { return directory_.count == FrameDirectory::kFramesMax; }
  uint64_t first_lsn() const { return first_lsn_; }

 private:
  const commit::PaidCells paid_;
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> compressor_{ZSTD_createCCtx(),
                                                                       ZSTD_freeCCtx};
  std::vector<uint64_t> room_ =
      std::vector<uint64_t>(journal::room_after(kFrameBytes) / sizeof(uint64_t));
  std::optional<journal::BodyWriter> body_;  // in `room_`
  FrameDirectory directory_{};
  std::vector<std::byte> frames_;
  uint64_t first_lsn_ = 0;
  Dates dates_;
  int level_ = kCompressionLevel;
};

ArchiveWriter::ArchiveWriter(journal::Storage& storage, const arena::FixedHeader& layout,
                             IncarnationOf incarnation_of, std::string temporary_name)
    : storage_(storage),
      layout_(layout),
      incarnation_of_(std::move(incarnation_of)),
      temporary_name_(std::move(temporary_name)),
      section_(std::make_unique<Section>(layout)) {}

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

Result<void> ArchiveWriter::add(std::span<const uint64_t> record,
                                const journal::BodyRecord* source) {
  CASBOOK_ASSERT(!file_ || position_in(record).lsn() == header_.last.lsn() + 1);
  if (!file_)
    if (auto begun = begin_file(position_in(record)); !begun) return begun;
  if (!section_->add_to_frame(record, source)) {
    if (auto ended = section_->end_frame(); !ended) return ended;
    if (section_->is_full())
      if (auto written = write_section(); !written) return written;
    const bool is_added = section_->add_to_frame(record, source);
    CASBOOK_ASSERT(is_added);  // An empty frame has room for any record.
  }
  has_only_copied_items_ &= source && !source->item.empty();
  header_.last = position_in(record);
  header_.record_bytes += record.size_bytes();
  header_.dates.add(header_.last.lsn(), date_in(record));
  const bool is_full = header_.record_bytes >= kArchiveRecordBytesMax ||
                       table_.count + 1 == SectionTable::kSectionsMax;
  return is_full ? finish() : Result<void>();
}

Result<void> ArchiveWriter::write_section() {
  CASBOOK_ASSERT(table_.count < SectionTable::kSectionsMax);
  table_.places[table_.count++] = {
      .records_before = static_cast<uint32_t>(section_->first_lsn() - header_.first.lsn()),
      .block = static_cast<uint32_t>(header_.file_bytes / journal::kBlockBytes)};
  DiskBlocks blocks;
  const auto bytes = section_->take(blocks);
  const uint64_t offset = std::exchange(header_.file_bytes, header_.file_bytes + bytes.size());
  return file_->write(offset, bytes);
}

Result<void> ArchiveWriter::finish() {
  if (!file_) return {};
  if (auto ended = section_->end_frame(); !ended) return ended;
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

}  // namespace casbook::past
