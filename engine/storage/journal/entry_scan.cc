#include "journal/entry_scan.h"

#include <algorithm>
#include <cstring>
#include <functional>

#include "arena/bad_block.h"
#include "journal/bad_blocks.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kScanBytes = 1 << 20;

// Returns false to end the scan.
using HeaderVisitor = std::function<bool(const EntryHeader& header, uint64_t offset)>;

// Returns whether the disk could read every block.
Result<bool> scan_headers(const File& file, uint64_t seed, const HeaderVisitor& visit) {
  const std::unique_ptr<std::byte, Free> window(
      static_cast<std::byte*>(std::aligned_alloc(kBlockBytes, kScanBytes)));
  if (!window) return Code::no_memory;
  const uint64_t end = file.bytes() / kBlockBytes * kBlockBytes;
  bool is_readable = true;
  for (uint64_t begin = kBlockBytes; begin < end; begin += kScanBytes) {
    const uint64_t bytes = std::min(kScanBytes, end - begin);
    const auto bad = read_around_bad_blocks(file, begin, {window.get(), bytes});
    if (!bad) return bad.error();
    is_readable &= !*bad;
    for (uint64_t at = 0; at < bytes; at += kBlockBytes) {
      EntryHeader header;
      std::memcpy(&header, window.get() + at, sizeof header);
      if (is_entry(header, seed) && !visit(header, begin + at)) return is_readable;
    }
  }
  return is_readable;
}

Result<std::vector<uint64_t>> list_newest_first(const Storage& storage) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names)
    if (const auto number = segment_number(name)) numbers.push_back(*number);
  std::reverse(numbers.begin(), numbers.end());
  return numbers;
}

Result<std::optional<FoundEntry>> find_in_segment(const File& file, const SegmentHeader& segment,
                                                  uint64_t index) {
  FoundEntry found;
  uint64_t found_at = 0;
  const auto note = [&](const EntryHeader& header, uint64_t offset) {
    found.header = header;
    found_at = offset;
    return header.index < index;
  };
  const auto is_readable = scan_headers(file, seed_of(segment.journal_id, segment.number), note);
  if (!is_readable) return is_readable.error();
  // Another host may cut its own copy if it hears that this one has none.
  if (found.header.index != index && !*is_readable) return arena::read_error(EIO, file.name());
  if (found.header.index != index || found_at + found.header.bytes > file.bytes())
    return std::optional<FoundEntry>();
  found.body.resize(found.header.bytes - sizeof(EntryHeader));
  if (auto read = file.read(found_at + sizeof(EntryHeader), found.body); !read) return read.error();
  if (!is_body(found.header, found.body)) return std::optional<FoundEntry>();
  return std::optional(std::move(found));
}

bool has_lost_its_end(const File& segment) {
  SegmentHeader header{};
  if (!read_around_bad_blocks(segment, 0, std::as_writable_bytes(std::span(&header, 1))))
    return true;
  const auto checked = check(header, segment.bytes());
  return !checked && checked.error().code == Code::truncated;
}

// Each written block after the last intact header's entry may be an entry with a damaged header.
Result<void> add_unreadable_end(const File& segment, uint64_t offset, IntactLog& remains) {
  static constexpr EntryHeader kUnwritten{};
  for (uint64_t at = offset; at + kBlockBytes <= segment.bytes(); at += kBlockBytes) {
    EntryHeader header;
    const auto bad =
        read_around_bad_blocks(segment, at, std::as_writable_bytes(std::span(&header, 1)));
    if (!bad) return bad.error();
    if (std::memcmp(&header, &kUnwritten, sizeof header) == 0) break;
    if (remains.last_index != UINT64_MAX) ++remains.last_index;
    // A term begins with an entry that has no records.
    if (at == offset || *bad || header.magic == kEntryMagic)
      remains.may_have_later_term |= header.count == 0 || header.term != remains.last_term;
  }
  return {};
}

}  // namespace

std::optional<SegmentHeader> read_intact_header(const File& segment) {
  SegmentHeader header{};
  if (!segment.read(0, std::as_writable_bytes(std::span(&header, 1)))) return std::nullopt;
  return check(header, segment.bytes()) ? std::optional(header) : std::nullopt;
}

Result<std::optional<FoundEntry>> find_intact_entry(const Storage& storage, uint64_t index) {
  const auto numbers = list_newest_first(storage);
  if (!numbers) return numbers.error();
  for (const uint64_t number : *numbers) {
    const auto file = storage.open(segment_name(number), Storage::Access::read);
    if (!file) return file.error();
    SegmentHeader header{};
    const auto read = (*file)->read(0, std::as_writable_bytes(std::span(&header, 1)));
    if (!read && arena::is_bad_block(read.error())) return read.error();
    if (read && check(header, (*file)->bytes()) && index != 0 && header.first_index <= index)
      return find_in_segment(**file, header, index);
  }
  return std::optional<FoundEntry>();
}

Result<uint64_t> find_entry_after(const Storage& storage, uint64_t lsn) {
  const auto numbers = list_newest_first(storage);
  if (!numbers) return numbers.error();
  uint64_t found = 0;
  for (const uint64_t number : *numbers) {
    const auto file = storage.open(segment_name(number), Storage::Access::read);
    if (!file) return file.error();
    const auto segment = read_intact_header(**file);
    if (!segment) continue;
    const auto note = [&](const EntryHeader& header, uint64_t /*offset*/) {
      if (header.count == 0 || header.first_lsn <= lsn) return true;
      if (found == 0 || header.first_lsn < found) found = header.first_lsn;
      return false;
    };
    if (auto scanned = scan_headers(**file, seed_of(segment->journal_id, number), note); !scanned)
      return scanned.error();
    if (segment->next_lsn <= lsn) break;
  }
  return found;
}

Result<std::vector<Segment>> list_surviving_segments(const Storage& storage, uint64_t lsn) {
  const auto numbers = list_newest_first(storage);
  if (!numbers) return numbers.error();
  std::vector<Segment> segments;
  for (const uint64_t number : *numbers) {
    const auto file = storage.open(segment_name(number), Storage::Access::read);
    if (!file) return file.error();
    const auto header = read_intact_header(**file);
    if (!header) continue;
    if (!segments.empty() && segments.front().number != number + 1) segments.clear();
    segments.insert(segments.begin(), {number, *header, lsn});
    if (header->next_lsn <= lsn) return segments;
  }
  return std::vector<Segment>();
}

Result<bool> is_entry_compacted(const Storage& storage, uint64_t index) {
  const auto numbers = list_newest_first(storage);
  if (!numbers) return numbers.error();
  if (numbers->empty()) return false;
  const auto file = storage.open(segment_name(numbers->back()), Storage::Access::read);
  if (!file) return file.error();
  const auto header = read_intact_header(**file);
  return header && index < header->first_index;
}

// An intact segment header ends everything before it, so older segments need no look.
Result<IntactLog> survey_remains(const Storage& storage, uint64_t journal_id) {
  const auto numbers = list_newest_first(storage);
  if (!numbers) return numbers.error();
  IntactLog remains;
  const auto reach = [&](uint64_t index, uint64_t term) {
    remains.last_index = std::max(remains.last_index, index);
    remains.last_term = std::max(remains.last_term, term);
  };
  uint64_t end_offset = kBlockBytes;  // in the newest segment
  for (const uint64_t number : *numbers) {
    const auto note = [&](const EntryHeader& header, uint64_t offset) {
      reach(header.index, header.term);
      if (number == numbers->front()) end_offset = offset + round_up_to_block(header.bytes);
      return true;
    };
    const auto file = storage.open(segment_name(number), Storage::Access::read);
    if (!file) return file.error();
    if (auto scanned = scan_headers(**file, seed_of(journal_id, number), note); !scanned)
      return scanned.error();
    if (const auto header = read_intact_header(**file)) {
      reach(header->first_index - 1, header->term);
      remains.shape = header->shape;
      break;
    }
    if (has_lost_its_end(**file)) reach(UINT64_MAX, 0);
  }
  // Neither a header nor an entry tells where this log ended.
  if (remains.last_index == 0 && !remains.shape) reach(UINT64_MAX, 0);
  if (numbers->empty()) return remains;
  const auto newest = storage.open(segment_name(numbers->front()), Storage::Access::read);
  if (!newest) return newest.error();
  if (auto added = add_unreadable_end(**newest, end_offset, remains); !added) return added.error();
  return remains;
}

}  // namespace casbook::journal
