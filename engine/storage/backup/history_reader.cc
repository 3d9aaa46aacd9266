#include "backup/history_reader.h"

#include <algorithm>

#include "base/assert.h"
#include "journal/directory_storage.h"
#include "journal/entry_scan.h"
#include "journal/segment_records.h"

namespace casbook::backup {

namespace {

bool try_pass(std::span<const uint64_t> record, const arena::FixedHeader* layout,
              RecordCursor& cursor, const LaidOutSink& sink) {
  cursor.is_stopped = !sink(record, layout);
  if (!cursor.is_stopped) ++cursor.rest.first;
  return !cursor.is_stopped;
}

bool wants_more(const RecordCursor& cursor) {
  return !cursor.rest.is_empty() && !cursor.is_stopped;
}

}  // namespace

Result<const history::Extent*> HistoryReader::find(uint64_t lsn) {
  if (!stored_) {
    auto stored = history::StoredRecords::open(directory_, last_, cache_);
    if (!stored) return stored.error();
    stored_ = std::move(*stored);
    listed_by_last_lsn_.clear();
    for (const history::Extent& extent : stored_->extents())
      if (listed_ && listed_->contains(kArchiveFolder + extent.name))
        listed_by_last_lsn_[extent.range.last] = &extent;
  }
  if (!listed_) return stored_->find(lsn);
  const auto found = listed_by_last_lsn_.lower_bound(lsn);
  return found == listed_by_last_lsn_.end() ? nullptr : found->second;
}

Result<void> HistoryReader::read(const history::Extent& extent, history::Range range,
                                 const history::WordSink& sink) const {
  CASBOOK_ASSERT(stored_ != nullptr);
  const std::span<const history::Extent> known = stored_->extents();
  CASBOOK_ASSERT(known.data() <= &extent && &extent < known.data() + known.size());
  history::Selection wanted(range);
  return stored_->read(extent, wanted, sink);
}

bool HistoryReader::should_retry(const Error& error) {
  constexpr uint32_t kRetriesMax = 1000;
  if (error.code != Code::book_missing || ++retries_ > kRetriesMax) return false;
  stored_.reset();
  return true;
}

// Damage to the archive or to another segment may have spared the segments that are needed.
Result<void> HistoryReader::read_surviving(RecordCursor& cursor, const LaidOutSink& sink,
                                           Error damage) const {
  const auto storage = journal::DirectoryStorage::at(directory_);
  const auto segments = journal::list_surviving_segments(storage, cursor.rest.first);
  if (!segments || segments->empty()) return damage;
  // The segments of a cluster keep their first layout.
  const auto* const layout =
      journal::has_resized_checkpoint(storage) ? nullptr : &segments->front().header.shape.header;
  journal::EntryReader reader(storage, *segments);
  while (wants_more(cursor)) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    if ((*entry)->header.count == 0) continue;
    const bool is_whole = journal::for_each_record(**entry, [&](std::span<const uint64_t> record) {
      if (wants_more(cursor) && history::position_in(record).lsn() == cursor.rest.first)
        try_pass(record, layout, cursor, sink);
    });
    if (!is_whole) return damage;
  }
  const auto names = storage.list();
  const auto is_later = [&](const std::string& name) {
    return journal::segment_number(name) > segments->back().number;
  };
  if (!wants_more(cursor) || (names && std::ranges::none_of(*names, is_later))) return {};
  return damage;
}

Result<void> HistoryReader::read_on(RecordCursor& cursor, const LaidOutSink& sink) {
  // Progress: each turn passes a record, or is one of the bounded retries.
  while (wants_more(cursor)) {
    const uint64_t lsn = cursor.rest.first;
    const auto found = find(lsn);
    if (!found) return found.error();
    const history::Extent* const extent = *found;
    if (!extent || !extent->range.has(lsn)) return {};
    auto done = read(*extent, cursor.rest, [&](std::span<const uint64_t> record) {
      return try_pass(record, &extent->layout, cursor, sink);
    });
    if (cursor.rest.first != lsn || cursor.is_stopped || (!done && should_retry(done.error())))
      continue;
    if (!done && !listed_) done = read_surviving(cursor, sink, done.error());
    if (cursor.rest.first == lsn) return done;
  }
  return {};
}

std::optional<uint64_t> HistoryReader::find_record_after(uint64_t lsn) {
  RecordCursor probe{{lsn, lsn}};
  const bool is_damaged = !read_on(probe, [](auto, const auto*) { return false; });
  if (!stored_) return std::nullopt;
  uint64_t next = UINT64_MAX;
  for (const history::Extent& extent : stored_->extents())
    if (extent.range.first > lsn && (!listed_ || listed_->contains(kArchiveFolder + extent.name)))
      next = std::min(next, extent.range.first);
  // After a torn tail, intact entries were never acknowledged.
  if (is_damaged)
    if (const auto entry =
            journal::find_entry_after(journal::DirectoryStorage::at(directory_), lsn);
        entry && *entry != 0)
      next = std::min(next, *entry);
  return next == UINT64_MAX ? std::nullopt : std::optional(next);
}

std::optional<RecordMark> HistoryReader::read_mark(uint64_t lsn) {
  std::optional<RecordMark> mark;
  RecordCursor cursor{{lsn, lsn}};
  (void)!read_on(cursor, [&](std::span<const uint64_t> record, const auto*) {
    mark = mark_record(record);
    return true;
  });
  return mark;
}

uint64_t digest_unnamed_layout(arena::FixedHeader layout) {
  std::ranges::fill(layout.book_name, uint8_t{0});
  return journal::digest_cell_layout(layout);
}

std::string describe_records(history::Range range) {
  return "the records from LSN " + std::to_string(range.first) + " to " +
         std::to_string(range.last);
}

}  // namespace casbook::backup
