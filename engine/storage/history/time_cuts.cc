#include "history/time_cuts.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::past {

namespace {

class CutWalk {
 public:
  CutWalk(Timeline& timeline, std::span<CutSearch> searches)
      : timeline_(timeline), searches_(searches) {}

  Result<void> add(const IndexPart& piece) {
    if (piece.dates && try_add(*piece.dates)) return {};
    if (piece.is_indexed) return add_indexed(piece.records);
    const auto has_piece = [&](const Range& range) { return range.has(piece.records); };
    const bool is_undated = std::ranges::any_of(timeline_.contents().unreadable, has_piece);
    auto scanned = scan(piece.records);
    if (scanned || !is_undated) return scanned;
    for (CutSearch& search : searches_) search.skip(piece.records, scanned.error());
    return {};
  }

 private:
  // The run may list records that this host no longer has, so `range` can be a part of it.
  Result<void> add_indexed(Range range) {
    const auto chunks = timeline_.source().read_chunks(range);
    if (!chunks) return scan(range);
    for (const Dates& chunk : *chunks) {
      const Range lsns{chunk.first_lsn, chunk.last_lsn};
      const Range inside = intersect(lsns, range);
      if (inside.is_empty() || (inside == lsns && try_add(chunk))) continue;
      if (auto read = scan(inside); !read) return read;
    }
    return {};
  }

  bool try_add(const Dates& dates) {
    const auto takes_whole = [&](const CutSearch& cut) { return cut.is_on_one_side(dates); };
    if (!std::ranges::all_of(searches_, takes_whole)) return false;
    for (CutSearch& search : searches_) search.add(dates);
    return true;
  }

  Result<void> scan(Range range) {
    return timeline_.read(range, [&](const log::Record& record) {
      Dates dates;
      dates.add(record.position.lsn(), record.time_ms);
      for (CutSearch& search : searches_) search.add(dates);
      return true;
    });
  }

  Timeline& timeline_;
  const std::span<CutSearch> searches_;
};

}  // namespace

void CutSearch::add(const Dates& dates) {
  CASBOOK_ASSERT(is_on_one_side(dates));
  if (dates.count == 0) return;
  if (next_lsn_ == 0) next_lsn_ = dates.first_lsn;
  const auto count = static_cast<int64_t>(dates.count);
  lead_ += dates.max_ms < time_ms_ ? count : -count;
  if (lead_ < 0) return;
  lead_ = 0;
  lsn_ = dates.last_lsn;
  next_lsn_ = 0;
}

Result<uint64_t> CutSearch::finish(const Timeline& timeline) const {
  const Range undated{lsn_ + 1, next_lsn_ ? next_lsn_ - 1 : timeline.end().lsn()};
  if (!timeline.has(undated)) return Code::past_missing;
  for (const auto& [records, error] : skipped_)
    if (!intersect(records, undated).is_empty()) return error;
  return lsn_;
}

Result<void> search_cuts(Timeline& timeline, std::span<CutSearch> searches) {
  CutWalk walk(timeline, searches);
  for (const IndexPart& piece : Index(timeline).list_pieces())
    if (auto added = walk.add(piece); !added) return added;
  return {};
}

}  // namespace casbook::past
