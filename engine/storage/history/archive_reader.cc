#include "history/archive_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include <zstd.h>

#include "base/error.h"
#include "migration/formats/large_frames.h"

namespace casbook::history {

// A checked directory of frames, and its place in a file.
struct ArchiveSection {
  Range records;
  uint64_t offset = 0;
  uint64_t frames_offset = 0;
  uint64_t end_offset = 0;
  FrameDirectory directory{};
};

namespace {

using Bytes = std::span<const std::byte>;

thread_local KeptArchiveFile* innermost_kept_file = nullptr;

// It does not expand the payments, which cannot fail.
bool passes_check(Bytes body, Range lsns, FrameCheck check) {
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

// Visits the frames of a section, with the records and the offset of each.
class FrameCursor {
 public:
  explicit FrameCursor(const ArchiveSection& section)
      : rest_(section.directory.frames, section.directory.count),
        lsn_(section.records.first),
        offset_(section.frames_offset) {}

  bool is_at_end() const { return rest_.empty(); }
  const FrameDirectory::Frame& frame() const { return rest_.front(); }
  Range records() const { return {lsn_, lsn_ + frame().records - 1}; }
  uint64_t offset() const { return offset_; }
  void advance() {
    lsn_ += frame().records;
    offset_ += frame().stored_bytes;
    rest_ = rest_.subspan(1);
  }

 private:
  std::span<const FrameDirectory::Frame> rest_;
  uint64_t lsn_;
  uint64_t offset_;
};

}  // namespace

// The memory of one call. Bytes that it returns are valid until the next call of the same function.
class ArchiveReader::Window {
 public:
  Window(const journal::File& file, const std::string& path, uint64_t file_bytes, Purpose purpose)
      : file_(file),
        path_(path),
        file_bytes_(file_bytes),
        reads_ahead_(purpose == Purpose::verification) {}

  Error damage(uint64_t offset, const std::string& what) const {
    return describe_archive_damage(
        path_, "at offset " + std::to_string(offset) + ": " + what + " is damaged");
  }

  // Whole blocks come from the disk, and anything else comes from the page cache.
  Result<Bytes> fetch(uint64_t offset, uint64_t bytes) {
    constexpr uint64_t kReadAheadBytes = 1 << 20;
    if (offset + bytes > file_bytes_) return damage(offset, "the size of a frame");
    if (offset < offset_ || offset + bytes > offset_ + bytes_.size()) {
      offset_ = reads_ahead_ ? offset / journal::kBlockBytes * journal::kBlockBytes : offset;
      const uint64_t end = reads_ahead_
                               ? journal::round_up_to_block(offset + bytes + kReadAheadBytes)
                               : offset + bytes;
      const uint64_t size = std::min(end, file_bytes_) - offset_;
      if (size > room_.size()) room_ = blocks_.resize(size);
      bytes_ = room_.first(size);
      if (auto read = file_.read(offset_, bytes_); !read) return read.error();
    }
    return Bytes(bytes_).subspan(offset - offset_, bytes);
  }
  template <class Struct>
  Result<void> fetch_into(uint64_t offset, Struct& into) {
    const auto bytes = fetch(offset, sizeof into);
    if (!bytes) return bytes.error();
    std::memcpy(&into, bytes->data(), sizeof into);
    return {};
  }

  Result<Bytes> fetch_frame(const FrameCursor& at) {
    auto stored = fetch(at.offset(), at.frame().stored_bytes);
    if (stored && at.frame().checksum != base::hash_bytes(stored->data(), stored->size()))
      return damage(at.offset(), "a frame");
    return stored;
  }

  Result<Bytes> decompress(const FrameCursor& at, Bytes stored) {
    ZSTD_DCtx* const decompressor = find_decompressor();
    if (!decompressor) return Code::no_memory;
    words_.resize(at.frame().body_bytes / sizeof(uint64_t) + 1);
    const auto body = std::as_writable_bytes(std::span(words_)).first(at.frame().body_bytes);
    if (ZSTD_decompressDCtx(decompressor, body.data(), body.size(), stored.data(),
                            at.frame().compressed_bytes) != body.size())
      return damage(at.offset(), "a frame");
    return Bytes(body);
  }

  Result<bool> read(const ArchiveSection& section, Selection& wanted, const WordSink& sink) {
    for (FrameCursor at(section); !at.is_at_end() && !wanted.is_done(); at.advance()) {
      if (!wanted.has_next_in(at.records())) continue;
      const auto stored = fetch_frame(at);
      const auto body = stored ? decompress(at, *stored) : stored;
      if (!body) return body.error();
      const BodyEnd end = read_body(*body, at.records(), wanted, sink);
      if (end == BodyEnd::malformed) return damage(at.offset(), "a record");
      if (end == BodyEnd::stopped) return false;
    }
    return true;
  }

 private:
  const journal::File& file_;
  const std::string& path_;
  const uint64_t file_bytes_;
  const bool reads_ahead_;
  DiskBlocks blocks_;
  std::span<std::byte> room_;   // all of `blocks_`, which only grow, because that clears them
  std::span<std::byte> bytes_;  // in `room_`
  uint64_t offset_ = 0;         // of `bytes_` in the file
  std::vector<uint64_t> words_;
};

KeptArchiveFile::KeptArchiveFile() : outer_(std::exchange(innermost_kept_file, this)) {}

KeptArchiveFile::~KeptArchiveFile() { innermost_kept_file = outer_; }

Error describe_archive_damage(const std::string& path, const std::string& what) {
  return base::error_of(Code::damaged, path + ": " + what +
                                           ". Replace the file with a good copy, or move it out of "
                                           "the archive and accept a gap in the history");
}

Result<std::shared_ptr<ArchiveReader>> ArchiveReader::open(const journal::Storage& storage,
                                                           const std::string& name,
                                                           const ArchiveHeader& header,
                                                           Purpose purpose) {
  auto reader = std::make_shared<ArchiveReader>();
  reader->storage_ = &storage;
  reader->name_ = name;
  reader->path_ = storage.describe() + "/" + name;
  reader->header_ = header;
  reader->purpose_ = purpose;
  if (auto read = reader->read_table(); !read) return read.error();
  return reader;
}

Result<std::shared_ptr<const journal::File>> ArchiveReader::open_file() {
  const std::lock_guard lock(mutex_);
  auto file = file_.lock();
  if (!file) {
    auto opened = storage_->open(name_, journal::Storage::Access::read);
    if (!opened) return opened.error();
    file_ = file = std::move(*opened);
  }
  if (innermost_kept_file) innermost_kept_file->file_ = file;
  return file;
}

Result<void> ArchiveReader::read_table() {
  const auto file = open_file();
  if (!file) return file.error();
  Window window(**file, path_, std::min(journal::kBlockBytes, header_.file_bytes), purpose_);
  if (purpose_ == Purpose::verification) {
    const auto stored = window.fetch(0, sizeof header_);
    if (!stored) return stored.error();
    if (std::memcmp(stored->data(), &header_, sizeof header_) != 0)
      return describe_archive_damage(path_, "the header is damaged");
  }
  if (auto read = window.fetch_into(sizeof header_, table_); !read) return read;
  const bool is_absent = table_.count == 0 && table_.checksum == 0;
  if (is_absent || (table_.checksum == sum_header(table_, header_.checksum) &&
                    table_.count <= SectionTable::kSectionsMax))
    return {};
  return describe_archive_damage(path_, "the table of sections is damaged");
}

// Completes a section whose first LSN and offset are set.
Result<void> ArchiveReader::read_directory(ArchiveSection& section, Window& window) const {
  FrameDirectory& directory = section.directory;
  if (migration::has_large_frames(header_.format)) {
    migration::LargeFrameHeader head{};
    if (auto read = window.fetch_into(section.offset, head); !read) return read;
    if (head.checksum != sum_header(head, section.records.first))
      return window.damage(section.offset, "the header of a frame");
    const uint64_t section_bytes = journal::round_up_to_block(sizeof head + head.compressed_bytes);
    directory.count = 1;
    directory.frames[0] = {
        .records = static_cast<uint32_t>(Range{section.records.first, head.last_lsn}.count()),
        .body_bytes = head.body_bytes,
        .compressed_bytes = head.compressed_bytes,
        .stored_bytes = static_cast<uint32_t>(section_bytes - sizeof head),
        .checksum = head.body_checksum};
    section.frames_offset = section.offset + sizeof head;
  } else {
    if (auto read = window.fetch_into(section.offset, directory); !read) return read;
    if (directory.count == 0 || directory.count > FrameDirectory::kFramesMax ||
        directory.checksum != directory.sum(section.records.first))
      return window.damage(section.offset, "a directory of frames");
    section.frames_offset = section.offset + directory.bytes();
  }
  for (FrameCursor at(section); !at.is_at_end(); at.advance()) {
    const FrameDirectory::Frame& frame = at.frame();
    if (frame.records == 0 || at.records().last > header_.last.lsn() ||
        frame.body_bytes > kFrameBytesMax || frame.compressed_bytes > frame.stored_bytes)
      return window.damage(at.offset(), "the size of a frame");
    section.records.last = at.records().last;
    section.end_offset = at.offset() + frame.stored_bytes;
  }
  return {};
}

// It reads on from the nearest section that it knows, or that the table names. An older file has
// no table. Precondition: the file has the record.
Result<ArchiveReader::SectionPtr> ArchiveReader::find_section(uint64_t lsn, Window& window) {
  std::unique_lock lock(mutex_);
  // Progress: each round reads a section that is nearer to the record.
  for (;;) {
    const auto next = sections_.lower_bound(lsn);
    if (next != sections_.end() && next->second->records.has(lsn)) return next->second;
    const SectionPtr earlier = next == sections_.begin() ? nullptr : std::prev(next)->second;
    lock.unlock();
    const auto section = std::make_shared<ArchiveSection>();
    section->records.first = earlier ? earlier->records.last + 1 : header_.first.lsn();
    section->offset = earlier ? earlier->end_offset : journal::kBlockBytes;
    for (const SectionTable::Place& place : std::span(table_.places, table_.count)) {
      if (!Range{section->records.first, lsn}.has(first_lsn_of(place))) continue;
      section->records.first = first_lsn_of(place);
      section->offset = place.block * journal::kBlockBytes;
    }
    if (auto read = read_directory(*section, window); !read) return read.error();
    lock.lock();
    sections_.emplace(section->records.last, section);
    if (section->records.has(lsn)) return SectionPtr(section);
  }
}

Result<void> ArchiveReader::read(Selection& wanted, const WordSink& sink) {
  const auto file = open_file();
  if (!file) return file.error();
  Window window(**file, path_, header_.file_bytes, purpose_);
  // Progress: each round passes the wanted records of a section.
  while (wanted.has_next_in(header_.records())) {
    const auto section = find_section(wanted.next(), window);
    const auto goes_on = section ? window.read(**section, wanted, sink) : section.error();
    if (!goes_on) return goes_on.error();
    if (!*goes_on) break;
  }
  return {};
}

Result<void> ArchiveReader::verify(FrameCheck check) {
  CASBOOK_ASSERT(purpose_ == Purpose::verification);
  const auto file = open_file();
  if (!file) return file.error();
  Window window(**file, path_, header_.file_bytes, purpose_);
  for (uint64_t lsn = header_.first.lsn(); lsn <= header_.last.lsn();) {
    const auto section = find_section(lsn, window);
    if (!section) return section.error();
    for (FrameCursor at(**section); !at.is_at_end(); at.advance()) {
      const auto stored = window.fetch_frame(at);
      if (!stored) return stored.error();
      if (check == FrameCheck::checksums) continue;
      const auto body = window.decompress(at, *stored);
      if (!body) return body.error();
      if (!passes_check(*body, at.records(), check)) return window.damage(at.offset(), "a record");
    }
    lsn = (*section)->records.last + 1;
  }
  // A lookup may begin at any place of the table.
  for (const SectionTable::Place& place : std::span(table_.places, table_.count)) {
    const auto section = sections_.lower_bound(first_lsn_of(place));
    if (section == sections_.end() || section->second->records.first != first_lsn_of(place) ||
        section->second->offset != place.block * journal::kBlockBytes)
      return describe_archive_damage(path_, "the table of sections is damaged");
  }
  return {};
}

}  // namespace casbook::history
