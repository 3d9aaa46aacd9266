#include "history/archive_file.h"

#include <algorithm>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <cstring>

#include <zstd.h>

#include "arena/header.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "log/record.h"

namespace casbook::past {

using journal::kBlockBytes;

namespace {

constexpr uint64_t kArchiveMagic = 0x52414b4f4f4243;  // "CBOOKAR"
constexpr uint32_t kArchiveFormat = 2;                // bump when a byte changes its meaning
constexpr const char* kUnfinishedName = "records.new";
constexpr uint64_t kFrameBytesMax = 1 << 20;     // of records, as release 0.2 filled it
constexpr uint64_t kFrameBytes = 128 << 10;      // of records: unpacked to find one
constexpr uint64_t kArchiveBytesMax = 64 << 20;  // of records: unpacked to find a time
constexpr int kCompressionLevel = 1;

struct FrameHeader {
  uint64_t last_lsn;
  uint32_t packed_bytes, record_bytes;
  uint64_t body_checksum, checksum;
};
static_assert(sizeof(FrameHeader) == 32 && std::has_unique_object_representations_v<FrameHeader>);

struct alignas(kBlockBytes) DiskBlock {
  std::byte bytes[kBlockBytes];
};

std::span<std::byte> make_room(std::vector<DiskBlock>& blocks, uint64_t bytes) {
  blocks.resize(journal::round_up_to_block(bytes) / kBlockBytes);
  return std::as_writable_bytes(std::span(blocks));
}

template <class Header>
uint64_t sum_header(const Header& header, uint64_t seed) {
  return base::hash_bytes(&header, offsetof(Header, checksum), seed);
}

uint64_t sum_incarnation(const ArchiveHeader& header) {
  if (header.incarnation == 0) return 0;
  return base::hash_bytes(&header.incarnation, sizeof header.incarnation, header.checksum);
}

Error damage_in(const journal::Storage& storage, const std::string& name, const std::string& what) {
  return base::error_of(Code::damaged, storage.describe() + "/" + name + ": " + what +
                                           ". Replace the file with a good copy, or move it out of "
                                           "the archive and accept a gap in the history");
}

Result<ArchiveHeader> read_archive_header(const journal::Storage& storage,
                                          const std::string& name) {
  const auto file = storage.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  if ((*file)->bytes() < kBlockBytes)
    return damage_in(storage, name, "the file ends inside its header");
  ArchiveHeader header{};
  if (auto read = (*file)->read(0, std::as_writable_bytes(std::span(&header, 1))); !read)
    return read.error();
  if (header.magic == kArchiveMagic && header.format > kArchiveFormat)
    return base::error_of(Code::format_newer, storage.describe() + "/" + name);
  if (header.checksum != sum_header(header, kArchiveMagic) || header.first.lsn() == 0 ||
      header.first.lsn() > header.last.lsn() ||
      header.incarnation_checksum != sum_incarnation(header))
    return damage_in(storage, name, "the header is damaged");
  if (header.file_bytes != (*file)->bytes())
    return damage_in(storage, name,
                     "expected " + std::to_string(header.file_bytes) + " bytes, but the file has " +
                         std::to_string((*file)->bytes()));
  const arena::FixedHeader& layout = header.layout;
  if (auto known = arena::check_header(layout, sizeof layout, layout.file_bytes); !known)
    return base::error_of(known.error().code, storage.describe() + "/" + name);
  return header;
}

class FrameReader {
 public:
  FrameReader(const journal::Storage& storage, const journal::File& file,
              const ArchiveHeader& header)
      : storage_(storage), file_(file), header_(header), lsn_(header.first.lsn()) {}

  Result<void> read(Selection& wanted, const WordSink& sink) {
    if (auto read = read_frame_table(); !read) return read;
    // Bounded by the file.
    while (wanted.has_next_in(header_.records())) {
      skip_to(wanted.next());
      if (auto begun = read_frame_header(); !begun) return begun;
      if (wanted.next() <= frame_.last_lsn) {
        if (auto unpacked = unpack(); !unpacked) return unpacked;
        const auto body = std::as_bytes(std::span(words_)).first(frame_.record_bytes);
        const BodyEnd end = read_body(body, {lsn_, frame_.last_lsn}, wanted, sink);
        if (end == BodyEnd::malformed) return damage("a record");
        if (end == BodyEnd::stopped) return {};
      }
      lsn_ = frame_.last_lsn + 1;
      offset_ += frame_bytes();
    }
    return {};
  }

 private:
  uint64_t frame_bytes() const {
    return journal::round_up_to_block(sizeof frame_ + frame_.packed_bytes);
  }
  Error damage(const std::string& what) const {
    return damage_in(storage_, file_.name(),
                     "at offset " + std::to_string(offset_) + ": " + what + " is damaged");
  }
  Result<void> read_frame_table() {
    const auto bytes = std::as_writable_bytes(std::span(&table_, 1));
    if (auto read = file_.read(sizeof header_, bytes); !read) return read;
    const bool is_absent = table_.count == 0 && table_.checksum == 0;
    if (is_absent || (table_.checksum == sum_header(table_, header_.checksum) &&
                      table_.count <= FrameTable::kFramesMax))
      return {};
    return damage_in(storage_, file_.name(), "the table of frames is damaged");
  }
  void skip_to(uint64_t lsn) {
    for (; next_place_ < table_.count; ++next_place_) {
      const FrameTable::Place& place = table_.places[next_place_];
      if (header_.first.lsn() + place.records_before > lsn) return;
      lsn_ = header_.first.lsn() + place.records_before;
      offset_ = place.block * kBlockBytes;
    }
  }
  Result<void> read_frame_header() {
    if (auto read = file_.read(offset_, make_room(blocks_, sizeof frame_)); !read) return read;
    std::memcpy(&frame_, blocks_.data(), sizeof frame_);
    if (frame_.checksum != sum_header(frame_, lsn_) || frame_.last_lsn < lsn_ ||
        frame_.last_lsn > header_.last.lsn() || frame_.record_bytes > kFrameBytesMax ||
        frame_.packed_bytes > ZSTD_compressBound(kFrameBytesMax))
      return damage("the header of a frame");
    return {};
  }
  Result<void> unpack() {
    const auto bytes = make_room(blocks_, frame_bytes());
    if (auto read = file_.read(offset_, bytes); !read) return read;
    const auto body = bytes.subspan(sizeof frame_);
    words_.resize((frame_.record_bytes + sizeof(uint64_t) - 1) / sizeof(uint64_t));
    if (frame_.body_checksum != base::hash_bytes(body.data(), body.size()) ||
        ZSTD_decompress(words_.data(), words_.size() * sizeof(uint64_t), body.data(),
                        frame_.packed_bytes) != frame_.record_bytes)
      return damage("a frame");
    return {};
  }

  const journal::Storage& storage_;
  const journal::File& file_;
  const ArchiveHeader& header_;
  uint64_t lsn_, offset_ = kBlockBytes;
  FrameHeader frame_{};
  std::vector<DiskBlock> blocks_;
  std::vector<uint64_t> words_;
  FrameTable table_{};
  uint64_t next_place_ = 0;
};

Result<ArchiveHeader> read_named_header(const journal::Storage& storage, const std::string& name) {
  auto header = read_archive_header(storage, name);
  if (!header || header->name() == name) return header;
  return damage_in(storage, name,
                   "according to its header, the file should be named " + header->name());
}

}  // namespace

std::string ArchiveBounds::name() const {
  char text[64];
  std::snprintf(text, sizeof text, "records-%020" PRIu64 "-%020" PRIu64, first.value, last.value);
  return text;
}

std::optional<ArchiveBounds> parse_archive_name(const std::string& name) {
  constexpr size_t kFirstAt = 8, kLastAt = 29;
  if (name.size() != ArchiveBounds{}.name().size()) return std::nullopt;
  ArchiveBounds bounds;
  std::from_chars(name.data() + kFirstAt, name.data() + kLastAt, bounds.first.value);
  std::from_chars(name.data() + kLastAt, name.data() + name.size(), bounds.last.value);
  const bool is_range = bounds.first.lsn() != 0 && bounds.first.lsn() <= bounds.last.lsn();
  return is_range && bounds.name() == name ? std::optional(bounds) : std::nullopt;
}

Result<void> verify_archive_file(const journal::Storage& storage, const std::string& name) {
  const auto header = read_named_header(storage, name);
  return header ? verify_archive_file(storage, *header) : header.error();
}

Result<std::vector<ArchiveHeader>> list_archive(const journal::Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<ArchiveHeader> headers;
  for (const std::string& name : *names) {
    if (!name.starts_with("records-") || name.size() != ArchiveHeader{}.name().size()) continue;
    const auto header = read_named_header(storage, name);
    if (!header) return header.error();
    headers.push_back(*header);
  }
  return headers;
}

Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Range range, const WordSink& sink) {
  Selection wanted(intersect(range, header.records()));
  return read_archive_file(storage, header, wanted, sink);
}

Result<void> read_archive_file(const journal::Storage& storage, const ArchiveHeader& header,
                               Selection& wanted, const WordSink& sink) {
  const auto file = storage.open(header.name(), journal::Storage::Access::read);
  if (!file) return file.error();
  return FrameReader(storage, **file, header).read(wanted, sink);
}

Result<void> verify_archive_file(const journal::Storage& storage, const ArchiveHeader& header) {
  return read_archive_file(storage, header, {0, UINT64_MAX}, [](auto) { return true; });
}

ArchiveWriter::~ArchiveWriter() {
  if (file_) (void)!storage_.remove(kUnfinishedName);  // else the next writer does
}

Result<void> ArchiveWriter::begin_file(Position first) {
  (void)!storage_.remove(kUnfinishedName);  // else create() fails
  auto file = storage_.create(kUnfinishedName);
  if (!file) return file.error();
  file_ = std::move(*file);
  header_ = {.magic = kArchiveMagic,
             .format = kArchiveFormat,
             .header_bytes = offsetof(ArchiveHeader, incarnation),
             .first = first,
             .file_bytes = kBlockBytes,
             .layout = layout_};
  frames_ = {};
  return {};
}

Result<void> ArchiveWriter::add(std::span<const uint64_t> record) {
  if (!file_)
    if (auto begun = begin_file(position_in(record)); !begun) return begun;
  if (!add_to_frame(record)) {
    if (auto written = write_frame(); !written) return written;
    const bool is_added = add_to_frame(record);
    CASBOOK_ASSERT(is_added);  // an empty frame has room for any record
  }
  header_.last = position_in(record);
  header_.record_bytes += record.size_bytes();
  header_.dates.add(header_.last.lsn(), date_in(record));
  const bool is_full =
      header_.record_bytes >= kArchiveBytesMax || frames_.count + 1 == FrameTable::kFramesMax;
  return is_full ? finish() : Result<void>();
}

// Returns false if the frame is full, or has records of another term.
bool ArchiveWriter::add_to_frame(std::span<const uint64_t> record) {
  if (!pending_) {
    room_.resize(kFrameBytesMax / sizeof(uint64_t));
    pending_.emplace(journal::BodyForm::packed, paid_, std::as_writable_bytes(std::span(room_)));
  }
  if (commit::PaymentImage payment; log::find_payment_words(paid_, record, payment))
    return pending_->add(payment, position_in(record).lsn(), kFrameBytes);
  return pending_->add(record, kFrameBytes);
}

Result<void> ArchiveWriter::write_frame() {
  CASBOOK_ASSERT(pending_ && pending_->count() != 0);
  FrameHeader frame{.last_lsn = header_.last.lsn(),
                    .record_bytes = static_cast<uint32_t>(pending_->finish())};
  std::vector<DiskBlock> blocks;
  auto bytes = make_room(blocks, sizeof frame + ZSTD_compressBound(frame.record_bytes));
  std::byte* const body = bytes.data() + sizeof frame;
  const size_t packed = ZSTD_compress(body, bytes.size() - sizeof frame, room_.data(),
                                      frame.record_bytes, kCompressionLevel);
  if (ZSTD_isError(packed)) return base::error_of(Code::no_memory, ZSTD_getErrorName(packed));
  bytes = bytes.first(journal::round_up_to_block(sizeof frame + packed));
  std::fill(body + packed, bytes.data() + bytes.size(), std::byte{});
  frame.packed_bytes = static_cast<uint32_t>(packed);
  frame.body_checksum = base::hash_bytes(body, bytes.size() - sizeof frame);
  frame.checksum = sum_header(frame, pending_->first().lsn());
  std::memcpy(bytes.data(), &frame, sizeof frame);
  if (auto written = file_->write(header_.file_bytes, bytes); !written) return written;
  CASBOOK_ASSERT(frames_.count < FrameTable::kFramesMax);
  frames_.places[frames_.count++] = {
      .records_before = static_cast<uint32_t>(pending_->first().lsn() - header_.first.lsn()),
      .block = static_cast<uint32_t>(header_.file_bytes / kBlockBytes)};
  header_.file_bytes += bytes.size();
  pending_.reset();
  return {};
}

Result<void> ArchiveWriter::finish() {
  if (!file_) return {};
  if (auto written = write_frame(); !written) return written;
  header_.checksum = sum_header(header_, kArchiveMagic);
  header_.incarnation = incarnation_of_ ? incarnation_of_(header_.last) : 0;
  header_.incarnation_checksum = sum_incarnation(header_);
  DiskBlock block{};
  std::memcpy(block.bytes, &header_, sizeof header_);
  frames_.checksum = sum_header(frames_, header_.checksum);
  std::memcpy(block.bytes + sizeof header_, &frames_, sizeof frames_);
  if (auto written = file_->write(0, block.bytes); !written) return written;
  if (auto synced = file_->sync(); !synced) return synced;
  const auto header = read_archive_header(storage_, kUnfinishedName);
  if (!header) return header.error();
  FrameReader reader(storage_, *file_, *header);
  Selection all(header->records());
  if (auto read = reader.read(all, [](auto) { return true; }); !read) return read;
  if (auto renamed = storage_.rename(kUnfinishedName, header_.name()); !renamed) return renamed;
  file_.reset();
  return storage_.sync_directory();
}

}  // namespace casbook::past
