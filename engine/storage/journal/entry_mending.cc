#include "journal/entry_mending.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "journal/entry_reader.h"

namespace casbook::journal {

namespace {

// How many entries can have been unsynced when one was written.
constexpr uint64_t kUnsyncedEntriesMax = 1 << 16;
// The checksum of another header comes this close with a probability of 3 in 10^10.
constexpr int kFlippedBitsMax = 8;

Result<std::optional<JournalDamage>> as_damage(const Error& error,
                                               const std::optional<JournalEnd>& after) {
  if (!is_damage(error.code)) return error;
  return std::optional(JournalDamage{error, after});
}

// The entry's checksum is in its own header, and in the next entry or the next segment as `chain`.
// Any of them may be damaged, and then matches nothing.
std::vector<uint64_t> collect_checksums(const Storage& storage, uint64_t journal_id,
                                        const File& file, const JournalEnd& after,
                                        uint64_t padded_bytes) {
  std::vector<uint64_t> checksums;
  EntryHeader header{};
  const auto bytes = std::as_writable_bytes(std::span(&header, 1));
  if (file.read(after.offset, bytes)) checksums.push_back(header.checksum);
  if (file.read(after.offset + padded_bytes, bytes)) checksums.push_back(header.chain);
  if (const auto segments = list_segments(storage, journal_id))
    for (const Segment& segment : *segments)
      if (segment.header.first_index == after.index + 2) checksums.push_back(segment.header.chain);
  return checksums;
}

// `synced_index` is the only field that neither the copy nor the previous entry tells.
bool complete_header(EntryHeader& header, uint64_t seed, std::span<const uint64_t> checksums) {
  for (uint64_t lag = 1; lag <= std::min(header.index, kUnsyncedEntriesMax); ++lag) {
    header.synced_index = header.index - lag;
    for (const uint64_t checksum : checksums) {
      header.checksum = checksum;
      if (is_entry(header, seed)) return true;
    }
  }
  return false;
}

// The last entry has no successor that knows its checksum. If only that field is damaged, all the
// others still match.
bool complete_from_stored_header(EntryHeader& header, std::span<const std::byte> body,
                                 uint64_t seed, const File& file, uint64_t offset) {
  EntryHeader stored{};
  if (!file.read(offset, std::as_writable_bytes(std::span(&stored, 1)))) return false;
  header.synced_index = stored.synced_index;
  seal(header, body, seed);
  return header.synced_index < header.index &&
         std::memcmp(&header, &stored, offsetof(EntryHeader, checksum)) == 0 &&
         std::popcount(header.checksum ^ stored.checksum) <= kFlippedBitsMax;
}

Result<void> write_differing_blocks(File& file, uint64_t offset, std::span<const std::byte> bytes) {
  CASBOOK_ASSERT(bytes.size() % kBlockBytes == 0);
  alignas(kBlockBytes) std::byte stored[kBlockBytes];
  alignas(kBlockBytes) std::byte right[kBlockBytes];
  for (uint64_t at = 0; at < bytes.size(); at += kBlockBytes) {
    std::memcpy(right, bytes.data() + at, kBlockBytes);
    if (file.read(offset + at, stored) && std::memcmp(stored, right, kBlockBytes) == 0) continue;
    if (auto written = file.write(offset + at, right); !written) return written;
  }
  return file.sync();
}

Result<bool> write_entry_again(Storage& storage, uint64_t journal_id, const JournalEnd& after,
                               const CopyEntry& copy, bool needs_proof) {
  CASBOOK_ASSERT(after.segment != 0 && after.offset % kBlockBytes == 0);
  const auto file = storage.open(segment_name(after.segment), Storage::Access::write);
  if (!file) return file.error();
  const uint64_t padded_bytes = round_up_to_block(sizeof(EntryHeader) + copy.body.size());
  if (padded_bytes > kEntryBytesMax || after.offset + padded_bytes > (*file)->bytes()) return false;
  EntryHeader header{.magic = kEntryMagic,
                     .bytes = static_cast<uint32_t>(sizeof(EntryHeader) + copy.body.size()),
                     .index = after.index + 1,
                     .first_lsn = after.next_lsn,
                     .count = copy.count,
                     .term = copy.term,
                     .type = static_cast<uint8_t>(copy.type),
                     .chain = after.chain};
  const uint64_t seed = seed_of(journal_id, after.segment);
  seal(header, copy.body, seed);
  if (needs_proof &&
      !complete_header(header, seed,
                       collect_checksums(storage, journal_id, **file, after, padded_bytes)) &&
      !complete_from_stored_header(header, copy.body, seed, **file, after.offset))
    return false;
  std::vector<std::byte> image(padded_bytes);
  std::memcpy(image.data(), &header, sizeof header);
  std::ranges::copy(copy.body, image.begin() + sizeof header);
  if (auto written = write_differing_blocks(**file, after.offset, image); !written)
    return written.error();
  return true;
}

}  // namespace

Result<std::optional<JournalDamage>> find_damage(const Storage& storage, uint64_t journal_id,
                                                 const DamageSearch& search) {
  auto segments = list_segments(storage, journal_id, search.from_lsn);
  if (!segments) return as_damage(segments.error(), std::nullopt);
  const uint64_t end_lsn = search.end_lsn.value_or(UINT64_MAX);
  if (segments->empty() || segments->front().header.next_lsn >= end_lsn)
    return std::optional<JournalDamage>();
  EntryReader reader(storage, std::move(*segments));
  // Each round reads one entry.
  while (reader.end().next_lsn < end_lsn) {
    const auto entry = reader.next();
    if (!entry && search.reports_torn_tail && reader.has_unreadable_tail())
      return std::optional(JournalDamage{entry.error(), reader.end(), true});
    if (!entry) return as_damage(entry.error(), reader.end());
    if (*entry) continue;
    if (search.reports_torn_tail && reader.was_torn())
      return std::optional(JournalDamage{reader.describe_torn_tail(), reader.end(), true});
    if (!search.end_lsn || reader.end().next_lsn >= end_lsn) break;
    const std::string what = storage.describe() + "/" + segment_name(reader.end().segment) +
                             ": at offset " + std::to_string(reader.end().offset) + ": entry " +
                             std::to_string(reader.end().index + 1) +
                             " cannot be read, although it had been synced";
    return as_damage(base::error_of(Code::damaged, what), reader.end());
  }
  return std::optional<JournalDamage>();
}

uint64_t read_term_after(const Storage& storage, uint64_t journal_id, const JournalEnd& after) {
  const auto file = storage.open(segment_name(after.segment), Storage::Access::read);
  EntryHeader header{};
  if (!file || !(*file)->read(after.offset, std::as_writable_bytes(std::span(&header, 1))))
    return 0;
  const bool is_intact = is_entry(header, seed_of(journal_id, after.segment));
  return is_intact && header.index == after.index + 1 ? header.term : 0;
}

Result<bool> repair_entry(Storage& storage, uint64_t journal_id, const JournalEnd& after,
                          const CopyEntry& copy) {
  return write_entry_again(storage, journal_id, after, copy, true);
}

Result<bool> overwrite_torn_entry(Storage& storage, uint64_t journal_id, const JournalEnd& after,
                                  const CopyEntry& copy) {
  return write_entry_again(storage, journal_id, after, copy, false);
}

}  // namespace casbook::journal
