#include "history/archive_file.h"

#include <algorithm>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <cstring>

#include <zstd.h>

#include "arena/header.h"
#include "base/error.h"
#include "history/archive_format.h"
#include "migration/formats/large_frames.h"

namespace casbook::history {

using journal::kBlockBytes;

namespace {

Error damage_in(const journal::Storage& storage, const std::string& name, const std::string& what) {
  return base::error_of(Code::damaged, storage.describe() + "/" + name + ": " + what +
                                           ". Replace the file with a good copy, or move it out of "
                                           "the archive and accept a gap in the history");
}

Result<ArchiveHeader> read_any_header(const journal::Storage& storage, const std::string& name) {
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
  if (auto known = arena::check_layout(layout); !known)
    return base::error_of(known.error().code, storage.describe() + "/" + name);
  return header;
}

// It does not expand the payments, which cannot fail.
bool passes_check(std::span<const std::byte> body, Range lsns, FrameCheck check) {
  journal::BodyReader reader(body);
  journal::BodyRecord record;
  for (uint64_t lsn = lsns.first; lsn <= lsns.last; ++lsn) {
    if (!reader.next(record) || record.position.lsn() != lsn) return false;
    if (check == FrameCheck::bodies) return true;
  }
  return reader.is_at_end();
}

// Returns this thread's, or null. Creating one costs as much as decompressing a frame.
ZSTD_DCtx* find_decompressor() {
  thread_local std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> own{nullptr, ZSTD_freeDCtx};
  if (!own) own.reset(ZSTD_createDCtx());
  return own.get();
}

class FrameReader {
 public:
  FrameReader(const journal::Storage& storage, const journal::File& file,
              const ArchiveHeader& header)
      : storage_(storage), file_(file), header_(header), lsn_(header.first.lsn()) {}

  // Reads only the frames that have wanted records, through the page cache.
  Result<void> read(Selection& wanted, const WordSink& sink) {
    if (auto read = read_table(); !read) return read;
    // Each round passes a frame.
    for (; wanted.has_next_in(header_.records()); pass_frame()) {
      skip_sections_before(wanted.next());
      if (auto found = find_frame(); !found) return found;
      if (!wanted.has_next_in(frame_records())) continue;
      const auto stored = read_frame();
      const auto end = stored ? decode_frame(*stored, wanted, sink) : stored.error();
      if (!end) return end.error();
      if (*end == BodyEnd::stopped) break;
    }
    return {};
  }

  // Reads every frame from the disk.
  Result<void> verify(FrameCheck check) {
    reads_ahead_ = true;
    if (auto read = read_table(); !read) return read;
    for (; lsn_ <= header_.last.lsn(); pass_frame()) {
      skip_sections_before(lsn_);
      if (auto found = find_frame(); !found) return found;
      const auto stored = read_frame();
      if (!stored) return stored.error();
      if (check == FrameCheck::checksums) continue;
      const auto body = decompress(*stored);
      if (!body) return body.error();
      if (!passes_check(*body, frame_records(), check)) return damage("a record");
    }
    return {};
  }

 private:
  using Bytes = std::span<const std::byte>;

  const FrameDirectory::Frame& frame() const { return directory_.frames[next_frame_]; }
  Range frame_records() const { return {lsn_, lsn_ + frame().records - 1}; }
  void pass_frame() {
    lsn_ += frame().records;
    offset_ += frame().stored_bytes;
    ++next_frame_;
  }
  Error damage(const std::string& what) const {
    return damage_in(storage_, file_.name(),
                     "at offset " + std::to_string(offset_) + ": " + what + " is damaged");
  }

  // The bytes are valid until the next call. Whole blocks come from the disk, and anything else
  // comes from the page cache.
  Result<Bytes> fetch(uint64_t offset, uint64_t bytes) {
    constexpr uint64_t kReadAheadBytes = 1 << 20;
    if (offset + bytes > header_.file_bytes) return damage("the size of a frame");
    if (offset < window_offset_ || offset + bytes > window_offset_ + window_.size()) {
      window_offset_ = reads_ahead_ ? offset / kBlockBytes * kBlockBytes : offset;
      const uint64_t end = reads_ahead_
                               ? journal::round_up_to_block(offset + bytes + kReadAheadBytes)
                               : offset + bytes;
      const uint64_t size = std::min(end, header_.file_bytes) - window_offset_;
      if (size > room_.size()) room_ = blocks_.resize(size);
      window_ = room_.first(size);
      if (auto read = file_.read(window_offset_, window_); !read) return read.error();
    }
    return Bytes(window_).subspan(offset - window_offset_, bytes);
  }
  template <class Struct>
  Result<void> fetch_into(uint64_t offset, Struct& into) {
    const auto bytes = fetch(offset, sizeof into);
    if (!bytes) return bytes.error();
    std::memcpy(&into, bytes->data(), sizeof into);
    return {};
  }

  Result<void> read_table() {
    const auto block = reads_ahead_ ? fetch(0, sizeof header_) : Bytes();
    if (!block) return block.error();
    if (reads_ahead_ && std::memcmp(block->data(), &header_, sizeof header_) != 0)
      return damage_in(storage_, file_.name(), "the header is damaged");
    if (auto read = fetch_into(sizeof header_, table_); !read) return read;
    const bool is_absent = table_.count == 0 && table_.checksum == 0;
    if (is_absent || (table_.checksum == sum_header(table_, header_.checksum) &&
                      table_.count <= SectionTable::kSectionsMax))
      return {};
    return damage_in(storage_, file_.name(), "the table of sections is damaged");
  }
  void skip_sections_before(uint64_t lsn) {
    for (; next_place_ < table_.count; ++next_place_) {
      const SectionTable::Place& place = table_.places[next_place_];
      if (header_.first.lsn() + place.records_before > lsn) return;
      lsn_ = header_.first.lsn() + place.records_before;
      offset_ = place.block * kBlockBytes;
      next_frame_ = directory_.count;
    }
  }

  Result<void> read_directory() {
    if (auto read = fetch_into(offset_, directory_); !read) return read;
    if (directory_.count == 0 || directory_.count > FrameDirectory::kFramesMax ||
        directory_.checksum != directory_.sum(lsn_))
      return damage("a directory of frames");
    offset_ += directory_.bytes();
    return {};
  }
  Result<void> read_header_as_directory() {
    migration::LargeFrameHeader head{};
    if (auto read = fetch_into(offset_, head); !read) return read;
    if (head.checksum != sum_header(head, lsn_)) return damage("the header of a frame");
    const uint64_t section_bytes = journal::round_up_to_block(sizeof head + head.compressed_bytes);
    directory_.count = 1;
    directory_.frames[0] = {.records = static_cast<uint32_t>(Range{lsn_, head.last_lsn}.count()),
                            .body_bytes = head.body_bytes,
                            .compressed_bytes = head.compressed_bytes,
                            .stored_bytes = static_cast<uint32_t>(section_bytes - sizeof head),
                            .checksum = head.body_checksum};
    offset_ += sizeof head;
    return {};
  }
  // Makes frame() describe the frame that begins at `lsn_`.
  Result<void> find_frame() {
    if (next_frame_ == directory_.count) {
      next_frame_ = 0;
      const bool has_directory = !migration::has_large_frames(header_.format);
      if (auto read = has_directory ? read_directory() : read_header_as_directory(); !read)
        return read;
    }
    if (frame().records == 0 || frame_records().last > header_.last.lsn() ||
        frame().body_bytes > kFrameBytesMax || frame().compressed_bytes > frame().stored_bytes)
      return damage("the size of a frame");
    return {};
  }

  Result<Bytes> read_frame() {
    auto stored = fetch(offset_, frame().stored_bytes);
    if (stored && frame().checksum != base::hash_bytes(stored->data(), stored->size()))
      return damage("a frame");
    return stored;
  }
  Result<Bytes> decompress(Bytes stored) {
    ZSTD_DCtx* const decompressor = find_decompressor();
    if (!decompressor) return Code::no_memory;
    words_.resize(frame().body_bytes / sizeof(uint64_t) + 1);
    const auto body = std::as_writable_bytes(std::span(words_)).first(frame().body_bytes);
    if (ZSTD_decompressDCtx(decompressor, body.data(), body.size(), stored.data(),
                            frame().compressed_bytes) != body.size())
      return damage("a frame");
    return Bytes(body);
  }

  Result<BodyEnd> decode_frame(Bytes stored, Selection& wanted, const WordSink& sink) {
    const auto body = decompress(stored);
    if (!body) return body.error();
    const BodyEnd end = read_body(*body, frame_records(), wanted, sink);
    if (end == BodyEnd::malformed) return damage("a record");
    return end;
  }

  const journal::Storage& storage_;
  const journal::File& file_;
  const ArchiveHeader& header_;
  // These describe the beginning of the next frame or section.
  uint64_t lsn_;
  uint64_t offset_ = kBlockBytes;
  SectionTable table_{};
  uint64_t next_place_ = 0;
  FrameDirectory directory_{};
  uint64_t next_frame_ = 0;
  bool reads_ahead_ = false;
  DiskBlocks blocks_;
  std::span<std::byte> room_;    // all of `blocks_`, which only grow, because that clears them
  std::span<std::byte> window_;  // in `room_`
  uint64_t window_offset_ = 0;
  std::vector<uint64_t> words_;
};

Result<void> verify_frames(const journal::Storage& storage, const std::string& name,
                           const ArchiveHeader& header, FrameCheck check) {
  const auto file = storage.open(name, journal::Storage::Access::read);
  if (!file) return file.error();
  return FrameReader(storage, **file, header).verify(check);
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

Result<ArchiveHeader> read_archive_header(const journal::Storage& storage,
                                          const std::string& name) {
  auto header = read_any_header(storage, name);
  if (!header || header->name() == name) return header;
  return damage_in(storage, name,
                   "according to its header, the file should be named " + header->name());
}

Result<void> verify_archive_file(const journal::Storage& storage, const std::string& name) {
  const auto header = read_archive_header(storage, name);
  return header ? verify_archive_file(storage, *header) : header.error();
}

Result<std::vector<ArchiveHeader>> list_archive(const journal::Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<ArchiveHeader> headers;
  for (const std::string& name : *names) {
    if (!name.starts_with("records-") || name.size() != ArchiveHeader{}.name().size()) continue;
    const auto header = read_archive_header(storage, name);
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
  return verify_frames(storage, header.name(), header, FrameCheck::records);
}

Result<void> check_archive_file(const journal::Storage& storage, const ArchiveHeader& header) {
  return verify_frames(storage, header.name(), header, FrameCheck::checksums);
}

Result<void> verify_unnamed_file(const journal::Storage& storage, const std::string& name,
                                 FrameCheck check) {
  const auto header = read_any_header(storage, name);
  return header ? verify_frames(storage, name, *header, check) : header.error();
}

}  // namespace casbook::history
