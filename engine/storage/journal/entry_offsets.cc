#include "journal/entry_offsets.h"

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "journal/format.h"

namespace casbook::journal {

namespace {

void append_hint(std::deque<EntryHint>& hints, const EntryHeader& header, uint64_t offset) {
  // A list takes 4 MiB, and covers at least the GiB of journal between two checkpoints.
  constexpr size_t kHintsMax = 1 << 18;
  static_assert(kSegmentBytesMax / kBlockBytes <= UINT32_MAX);
  CASBOOK_ASSERT(offset % kBlockBytes == 0);
  if (header.count == 0) return;
  if (hints.size() == kHintsMax) hints.pop_front();
  hints.push_back({header.first_lsn, static_cast<uint32_t>(offset / kBlockBytes), header.bytes});
}

}  // namespace

std::shared_ptr<EntryOffsets> EntryOffsets::share(const std::string& journal_directory) {
  static std::mutex mutex;
  static std::map<std::string, std::weak_ptr<EntryOffsets>> tables;
  const std::lock_guard lock(mutex);
  std::erase_if(tables, [](const auto& table) { return table.second.expired(); });
  std::weak_ptr<EntryOffsets>& known = tables[journal_directory];
  auto table = known.lock();
  if (!table) table = std::make_shared<EntryOffsets>();
  known = table;
  return table;
}

bool EntryOffsets::is_among_written(uint64_t lsn) const {
  return !written_.empty() && written_.front().first_lsn <= lsn;
}

void EntryOffsets::note_written(const EntryHeader& header, uint64_t offset) {
  const std::lock_guard lock(mutex_);
  while (!written_.empty() && written_.back().first_lsn >= header.first_lsn) written_.pop_back();
  append_hint(written_, header, offset);
}

void EntryOffsets::note_read(const EntryHeader& header, uint64_t offset) {
  const std::lock_guard lock(mutex_);
  if (is_among_written(header.first_lsn)) return;
  if (read_.empty() || read_.back().first_lsn < header.first_lsn)
    append_hint(read_, header, offset);
}

EntryHint EntryOffsets::find(uint64_t lsn) const {
  const std::lock_guard lock(mutex_);
  const std::deque<EntryHint>& hints = is_among_written(lsn) ? written_ : read_;
  const auto after = std::ranges::upper_bound(hints, lsn, {}, &EntryHint::first_lsn);
  return after == hints.begin() ? EntryHint{} : *std::prev(after);
}

}  // namespace casbook::journal
