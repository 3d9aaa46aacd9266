#include "journal/entry_reader.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "base/assert.h"
#include "journal/state_file.h"

namespace casbook::journal {

namespace {

constexpr uint64_t kWindowBytes = 4ull << 20;
static_assert(kWindowBytes >= 2 * kEntryBytesMax);
constexpr uint64_t kProbeBytes = 16 << 10;
// A segment has so few entries of this size that stepping over them beats probing for them.
constexpr uint64_t kLargeEntryBytes = 256 << 10;

Error error_in(const Storage& storage, uint64_t number, Code code, const std::string& what) {
  return {.code = code, .detail = storage.describe() + "/" + segment_name(number) + ": " + what};
}

Result<Segment> read_segment(const Storage& storage, uint64_t number) {
  auto file = storage.open(segment_name(number), Storage::Access::read);
  if (!file) return file.error();
  Segment segment{number, {}};
  if (auto read = (*file)->read(0, std::as_writable_bytes(std::span(&segment.header, 1))); !read) {
    if (read.error().code != Code::truncated) return read.error();
    return error_in(storage, number, Code::truncated, "the file ends inside its header");
  }
  // Without any one header, the book could be neither rebuilt nor checkpointed.
  segment.has_flipped_bit = correct_flipped_bit(segment.header);
  if (auto checked = check(segment.header, (*file)->bytes()); !checked)
    return error_in(storage, number, checked.error().code, checked.error().detail);
  if (segment.header.number != number)
    return error_in(storage, number, Code::damaged,
                    "the file name does not match the header, which has segment number " +
                        std::to_string(segment.header.number));
  return segment;
}

// Estimates the bytes from `end` to a later record, from the records that the segment has so far.
// It aims a little short, because a probe beyond the record gains nothing.
uint64_t estimate_bytes_to(uint64_t lsn, const JournalEnd& end, const SegmentHeader& segment) {
  const uint64_t passed = std::max<uint64_t>(end.next_lsn - segment.next_lsn, 1);
  const uint64_t ahead = std::min(lsn - end.next_lsn, segment.bytes);
  return ahead * (end.offset - kBlockBytes) / passed / 16 * 15;
}

}  // namespace

Result<std::vector<Segment>> list_segments(const Storage& storage, uint64_t journal_id,
                                           uint64_t from_lsn) {
  const auto names = storage.list();
  if (!names) return names.error();
  std::vector<Segment> segments;
  for (const std::string& name : *names) {
    const auto number = segment_number(name);
    if (!number) continue;
    auto segment = read_segment(storage, *number);
    if (!segment) return segment.error();
    if (journal_id == 0) journal_id = segment->header.journal_id;
    if (segment->header.journal_id != journal_id)
      return error_in(storage, *number, Code::foreign_journal,
                      "the segment belongs to another journal");
    // A later one that begins at or below from_lsn makes all before it superfluous.
    if (segment->header.next_lsn <= from_lsn) segments.clear();
    if (!segments.empty() && segments.back().number + 1 != *number)
      return error_in(storage, segments.back().number + 1, Code::damaged, "the segment is missing");
    // Of what is there this one leaves nothing, as when a removal that was under way died.
    if (!segments.empty() && segment->header.first_index <= segments.front().header.first_index)
      segments.clear();
    segment->needed_lsn = from_lsn;
    segments.push_back(*segment);
  }
  if (!segments.empty() && segments.front().header.next_lsn > std::max<uint64_t>(from_lsn, 1) &&
      from_lsn != 0)
    return error_in(
        storage, segments.front().number, Code::damaged,
        "the oldest segment begins at lsn " + std::to_string(segments.front().header.next_lsn) +
            ", so the records from lsn " + std::to_string(from_lsn) + " on are missing");
  return segments;
}

void EntryReader::FreeMemory::operator()(std::byte* memory) const { std::free(memory); }

EntryReader::EntryReader(const Storage& storage, std::vector<Segment> segments)
    : storage_(storage), segments_(std::move(segments)), cut_index_(segments_.size(), UINT64_MAX) {
  for (size_t i = segments_.size(); i-- > 1;)
    cut_index_[i - 1] = std::min(cut_index_[i], segments_[i].header.first_index);
}

EntryReader::EntryReader(const Storage& storage, std::vector<Segment> segments,
                         const JournalEnd& begin)
    : EntryReader(storage, std::move(segments)) {
  const uint64_t index = begin.index + 1;
  // The last one that begins at or before it: what earlier ones have there was cut off.
  // Bounded by the segments.
  for (at_ = segments_.size(); at_ > 0 && segments_[at_ - 1].header.first_index > index;) --at_;
  if (at_ > 0) --at_;
  begin_ = begin;
  if (at_ < segments_.size() && segments_[at_].header.first_index == index)
    begin_->offset = kBlockBytes;
}

Error EntryReader::damage(uint64_t offset, const std::string& what) const {
  Error error = error_in(storage_, segments_[at_ - 1].number, Code::damaged,
                         "at offset " + std::to_string(offset) + ": " + what);
  if (!bad_block_ || bad_block_->offset < end_.offset) return error;
  error.error_number = bad_block_->error_number;
  error.detail += ". The disk cannot read the block at offset " +
                  std::to_string(bad_block_->offset) + ": " + std::strerror(error.error_number);
  return error;
}

Error EntryReader::describe_torn_tail() const {
  CASBOOK_ASSERT(was_torn_);
  return damage(end_.offset, "entry " + std::to_string(end_.index + 1) +
                                 ", at the end of the log, is torn or damaged");
}

// False: there are no more.
Result<bool> EntryReader::open_next() {
  while (at_ < segments_.size() && segments_[at_].header.first_index >= cut_index_[at_]) ++at_;
  if (at_ == segments_.size()) return false;
  const Segment& segment = segments_[at_++];
  const SegmentHeader& header = segment.header;
  const bool is_inside = end_.segment == 0 && begin_;
  if (is_inside) {
    end_ = *begin_;
  } else if (end_.segment == 0) {
    end_.index = header.first_index - 1, end_.chain = header.chain;
    end_.term = header.term, end_.next_lsn = header.next_lsn;
  } else if (header.first_index != end_.index + 1 || header.chain != end_.chain ||
             header.next_lsn != end_.next_lsn || header.term != end_.term) {
    return damage(0, "the segment does not continue where the previous segment ends (entry " +
                         std::to_string(end_.index) + ")");
  }
  auto file = storage_.open(segment_name(segment.number), Storage::Access::read);
  if (!file) return file.error();
  file_ = std::move(*file);
  seed_ = seed_of(header.journal_id, segment.number);
  end_.segment = segment.number;
  if (!is_inside) end_.offset = kBlockBytes;
  buffer_bytes_ = 0;
  bad_block_.reset();
  return true;
}

// The bytes of the open segment from `offset` on, as many of `bytes` as there are.
Result<std::span<const std::byte>> EntryReader::window(uint64_t offset, uint64_t bytes) {
  const uint64_t file_bytes = segments_[at_ - 1].header.bytes;
  bytes = std::min(bytes, file_bytes - std::min(offset, file_bytes));
  const bool is_inside = buffer_bytes_ != 0 && offset >= buffer_offset_ &&
                         offset + bytes <= buffer_offset_ + buffer_bytes_;
  if (!is_inside) {
    if (!buffer_)
      buffer_.reset(static_cast<std::byte*>(std::aligned_alloc(kBlockBytes, kWindowBytes)));
    if (!buffer_) return Code::no_memory;
    buffer_offset_ = offset;
    const uint64_t wanted_bytes = std::max(round_up_to_block(bytes), read_ahead_bytes_);
    buffer_bytes_ = std::min({wanted_bytes, kWindowBytes, file_bytes - offset});
    read_ahead_bytes_ = std::min(2 * read_ahead_bytes_, kWindowBytes);
    const auto bad = read_around_bad_blocks(*file_, offset, {buffer_.get(), buffer_bytes_});
    if (!bad) {
      buffer_bytes_ = 0;
      return bad.error();
    }
    if (*bad && (!bad_block_ || (*bad)->offset > bad_block_->offset)) bad_block_ = *bad;
  }
  return std::span<const std::byte>(buffer_.get() + (offset - buffer_offset_), bytes);
}

// The bytes of the entry at `offset`, if its header says how many; else some.
Result<std::span<const std::byte>> EntryReader::entry_window(uint64_t offset) {
  EntryHeader header{};
  auto bytes = window(offset, sizeof header);
  if (!bytes || bytes->size() < sizeof header) return bytes;
  std::memcpy(&header, bytes->data(), sizeof header);
  return is_entry(header, seed_) ? window(offset, header.bytes) : bytes;
}

// Whether an entry behind `offset` says that the one missing here had been synced. Entries are
// looked for at every block, since what is unreadable has no length.
Result<bool> EntryReader::is_synced_later(uint64_t offset) {
  const uint64_t file_bytes = segments_[at_ - 1].header.bytes;
  for (; offset + sizeof(EntryHeader) <= file_bytes; offset += kBlockBytes) {
    auto bytes = window(offset, sizeof(EntryHeader));
    if (!bytes) return bytes.error();
    EntryHeader header;
    std::memcpy(&header, bytes->data(), sizeof header);
    if (is_entry(header, seed_) && header.synced_index > end_.index) return true;
  }
  return false;
}

// Moves to the next entry whose header is intact, if no needed record comes before that entry.
Result<bool> EntryReader::pass_unneeded_damage() {
  const Segment& segment = segments_[at_ - 1];
  if (end_.next_lsn >= segment.needed_lsn) return false;
  for (uint64_t offset = end_.offset + kBlockBytes; offset < segment.header.bytes;
       offset += kBlockBytes) {
    const auto bytes = window(offset, sizeof(EntryHeader));
    if (!bytes) return bytes.error();
    EntryHeader header;
    std::memcpy(&header, bytes->data(), sizeof header);
    if (!is_entry(header, seed_) || header.index <= end_.index + 1) continue;
    if (header.index >= cut_index_[at_ - 1] || header.first_lsn > segment.needed_lsn) return false;
    move_before(header, offset);
    return true;
  }
  return false;
}

// Returns whether the invalid entry at the end differs from a valid one in a single bit. A torn
// write leaves zeros or garbage instead. The search is quadratic, so it covers only one block.
Result<bool> EntryReader::has_flipped_bit() {
  constexpr size_t kPieceBytes = kSectorBytes / 2;
  buffer_bytes_ = 0;  // A daemon may have been writing the entry during the first read.
  const auto read = window(end_.offset, kBlockBytes);
  if (!read) return read.error();
  if (read->size() < kBlockBytes) return false;
  std::vector<std::byte> copy(read->begin(), read->end());
  const std::span<std::byte> block = copy;
  EntryHeader header;
  std::memcpy(&header, block.data(), sizeof header);
  const bool has_header = is_entry(header, seed_);
  if (has_header && header.bytes > kBlockBytes) return false;
  const auto is_zero = [](std::byte byte) { return byte == std::byte{}; };
  if (has_header && !std::ranges::all_of(block.subspan(header.bytes), is_zero)) return false;
  const size_t end = has_header ? header.bytes : sizeof header;
  for (size_t bit = has_header ? 8 * sizeof header : 0; bit < 8 * end; ++bit) {
    const std::byte mask = std::byte{1} << bit % 8;
    block[bit / 8] ^= mask;
    std::memcpy(&header, block.data(), sizeof header);
    const bool fits = has_header ? is_body(header, block.first(end).subspan(sizeof header))
                                 : is_entry(header, seed_);
    block[bit / 8] ^= mask;
    // A piece that was never written may have had only this bit set.
    if (fits)
      return !std::ranges::all_of(block.subspan(bit / 8 / kPieceBytes * kPieceBytes, kPieceBytes),
                                  is_zero);
  }
  return false;
}

// `why`: nothing readable stands at the end of what was read, which is no cut. In the last segment
// a torn tail is what nobody says was synced.
Result<void> EntryReader::end_of_segment(const char* why) {
  const std::string what = std::string(why[0] ? why : "there is no entry") + ", where entry " +
                           std::to_string(end_.index + 1) + " should begin";
  if (cut_index_[at_ - 1] != UINT64_MAX) return damage(end_.offset, what);
  auto synced = is_synced_later(end_.offset + kBlockBytes);
  if (!synced) return synced.error();
  if (*synced)
    return damage(end_.offset, what + ". A later entry shows that this entry had been synced");
  has_unreadable_tail_ = why[0] != 0 && bad_block_ && bad_block_->offset >= end_.offset;
  if (has_unreadable_tail_) return damage(end_.offset, what);
  if (why[0] == 0) return {};
  if (const auto state = read_state(storage_); state && state->cluster == 0) {
    const auto is_flipped = has_flipped_bit();
    if (!is_flipped) return is_flipped.error();
    if (*is_flipped)
      return damage(end_.offset, what + ". One bit of the entry has flipped, so it is not torn");
  }
  was_torn_ = true;
  return {};
}

Result<std::optional<Entry>> EntryReader::next() {
  // Bounded by the segments: each round opens one, passes over damage, or returns.
  for (;;) {
    if (file_ && end_.index + 1 < cut_index_[at_ - 1]) {
      auto bytes = entry_window(end_.offset);
      if (!bytes) return bytes.error();
      const char* why = "";
      auto entry = entry_in(*bytes, why);
      if (entry) return entry;
      const auto passed = pass_unneeded_damage();
      if (!passed) return passed.error();
      if (*passed) continue;
      if (auto ended = end_of_segment(why); !ended) return ended.error();
    }
    auto opened = open_next();
    if (!opened) return opened.error();
    if (!*opened) return std::optional<Entry>{};
  }
}

// The entry that the bytes at end_ begin with; then the end is behind it. Else nothing, and why.
std::optional<Entry> EntryReader::entry_in(std::span<const std::byte> bytes, const char*& why) {
  Entry entry{.segment = end_.segment, .offset = end_.offset};
  const EntryHeader& header = entry.header;
  if (bytes.size() < sizeof header) return {};
  std::memcpy(&entry.header, bytes.data(), sizeof header);
  why = find_fault(header, bytes);
  if (why) return {};
  entry.body = bytes.subspan(sizeof header, header.bytes - sizeof header);
  move_behind(header, end_.offset);
  return entry;
}

void EntryReader::move_before(const EntryHeader& header, uint64_t offset) {
  end_.offset = offset;
  end_.index = header.index - 1;
  end_.chain = header.chain;
  end_.next_lsn = header.first_lsn;
}

void EntryReader::move_behind(const EntryHeader& header, uint64_t offset) {
  end_.offset = offset + round_up_to_block(header.bytes);
  end_.index = header.index, end_.chain = header.checksum, end_.term = header.term;
  end_.next_lsn = header.first_lsn + header.count;
}

// Opens the last segment that begins at or before the record, unless that one is open already.
Result<void> EntryReader::open_segment_of(uint64_t lsn) {
  size_t count = segments_.size();
  while (count > at_ && segments_[count - 1].header.next_lsn > lsn) --count;
  if (count == at_) return {};
  at_ = count - 1;
  begin_.reset();
  end_ = {};
  const auto opened = open_next();
  return opened ? Result<void>() : opened.error();
}

// Moves behind the first entry that begins in [offset, limit), if it ends before the record.
Result<bool> EntryReader::try_skip_entry_from(uint64_t offset, uint64_t limit, uint64_t lsn) {
  read_ahead_bytes_ = kProbeBytes;
  for (limit = std::min(limit, offset + kEntryBytesMax); offset < limit; offset += kBlockBytes) {
    const auto bytes = window(offset, sizeof(EntryHeader));
    if (!bytes) return bytes.error();
    if (bytes->size() < sizeof(EntryHeader)) return false;
    EntryHeader header;
    std::memcpy(&header, bytes->data(), sizeof header);
    if (!is_entry(header, seed_)) continue;
    if (header.index <= end_.index || header.index >= cut_index_[at_ - 1] ||
        header.first_lsn + header.count > lsn)
      return false;
    move_behind(header, offset);
    return true;
  }
  return false;
}

Result<void> EntryReader::try_jump(EntryHint hint, uint64_t lsn) {
  const uint64_t offset = hint.block * kBlockBytes;
  if (file_ && lsn <= end_.next_lsn) return {};
  if (auto opened = open_segment_of(lsn); !opened || !file_) return opened;
  if (offset < end_.offset || offset >= segments_[at_ - 1].header.bytes) return {};
  read_ahead_bytes_ = std::max(kBlockBytes, round_up_to_block(hint.bytes));
  const auto bytes = window(offset, sizeof(EntryHeader));
  if (!bytes) return bytes.error();
  EntryHeader header;
  std::memcpy(&header, bytes->data(), sizeof header);
  if (offset > end_.offset && is_entry(header, seed_) && header.index > end_.index && header.index < cut_index_[at_ - 1] &&
      header.first_lsn <= lsn)
    move_before(header, offset);
  return {};
}

Result<void> EntryReader::skip_to(uint64_t lsn) {
  if (file_ && lsn <= end_.next_lsn) return {};
  if (auto opened = open_segment_of(lsn); !opened || !file_) return opened;
  const SegmentHeader& segment = segments_[at_ - 1].header;
  // Estimates mislead if the load has changed, so the later rounds gallop and bisect.
  uint32_t estimates_left = 8;
  uint64_t stride = kLargeEntryBytes;
  // No entry that begins at `limit` or later can be skipped. Each round skips one at least.
  for (uint64_t limit = segment.bytes; end_.offset < limit;) {
    const uint64_t offset = end_.offset;
    const auto stepped = try_skip_entry_from(offset, offset + kBlockBytes, lsn);
    if (!stepped) return stepped.error();
    if (!*stepped || end_.offset >= limit) break;
    const uint64_t entry_bytes = end_.offset - offset;
    uint64_t distance = 0;
    if (estimates_left > 0) {
      --estimates_left;
      const uint64_t estimate = estimate_bytes_to(lsn, end_, segment);
      if (estimate > 4 * entry_bytes) distance = estimate - 2 * entry_bytes;
    } else if (entry_bytes < kLargeEntryBytes) {
      distance = stride;
      stride = std::min(4 * stride, kSegmentBytesMax);
    }
    if (distance == 0) continue;
    const uint64_t half = (limit - end_.offset) / 2;
    const uint64_t probe = end_.offset + std::min(half, distance) / kBlockBytes * kBlockBytes;
    const auto jumped = try_skip_entry_from(probe, limit, lsn);
    if (!jumped) return jumped.error();
    if (!*jumped) limit = probe;
  }
  return {};
}

// Null: the bytes begin with the entry that follows. Empty: with zeros, as where nothing was
// written.
const char* EntryReader::find_fault(const EntryHeader& header,
                                    std::span<const std::byte> bytes) const {
  static constexpr EntryHeader kNothing{};
  if (std::memcmp(&header, &kNothing, sizeof header) == 0) return "";
  if (!is_entry(header, seed_)) return "the header is invalid or its checksum does not match";
  if (header.index != end_.index + 1) return "the entry has the wrong index";
  if (header.chain != end_.chain) return "the entry is not chained to the previous entry";
  if (header.first_lsn != end_.next_lsn) return "the entry does not begin with the next record";
  if (header.term < end_.term) return "the entry belongs to an earlier term";
  if (header.bytes > bytes.size()) return "the entry extends past the end of the segment";
  const auto body = bytes.subspan(sizeof header, header.bytes - sizeof header);
  return is_body(header, body) ? nullptr : "the checksum of the entry's body does not match";
}

}  // namespace casbook::journal
