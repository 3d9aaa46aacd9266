#include "history/time_cuts.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::history {

Result<void> CutSearch::scan(Range range, std::vector<DateSpan>& spans) {
  EvenSpans even(times_, spans);
  return timeline_.read(range, [&](const log::Record& record) {
    even.add(record.position.lsn(), record.time_ms);
    return true;
  });
}

// Adds the finest summaries of the piece that need no reading, or else its records.
Result<void> CutSearch::add(const IndexPart& piece, std::vector<DateSpan>& spans) {
  const auto chunks =
      piece.is_indexed ? timeline_.source().read_chunks(piece.records) : Code::past_missing;
  if (!chunks) return scan(piece.records, spans);
  // The run may list records that this host no longer has.
  for (const Dates& chunk : *chunks) {
    const Range lsns{chunk.first_lsn, chunk.last_lsn};
    const Range inside = intersect(lsns, piece.records);
    if (inside.is_empty() || chunk.count == 0) continue;
    if (inside == lsns)
      spans.push_back({chunk});
    else if (auto read = scan(inside, spans); !read)
      return read;
  }
  return {};
}

Result<void> CutSearch::open() {
  for (const IndexPart& piece : Index(timeline_).list_pieces()) {
    if (piece.dates) {
      if (piece.dates->count != 0) spans_.push_back({*piece.dates, false, piece.is_indexed});
      continue;
    }
    const auto has_piece = [&](const Range& range) { return range.has(piece.records); };
    const bool is_unreadable = std::ranges::any_of(timeline_.contents().unreadable, has_piece);
    auto added = add(piece, spans_);
    if (!added && !is_unreadable) return added;
    if (!added) unreadable_.emplace_back(piece.records, added.error());
  }
  const Contents& contents = timeline_.contents();
  if (contents.begins_ms != 0 && !timeline_.has({contents.dropped_lsn, contents.dropped_lsn}))
    add_layout_point(spans_, contents.dropped_lsn, contents.begins_ms - 1);
  return {};
}

Result<Cut> CutSearch::find(int64_t time_ms) {
  CASBOOK_ASSERT(std::ranges::count(times_, time_ms) != 0);
  auto cut = find_cut_among(spans_, time_ms, [&](const DateSpan& span, auto& parts) {
    return add({{span.dates.first_lsn, span.dates.last_lsn}, span.is_indexed}, parts);
  });
  if (!cut) return cut;
  const Range undated{cut->lsn + 1, cut->next_lsn ? cut->next_lsn - 1 : timeline_.end().lsn()};
  if (!timeline_.has(undated)) return Code::past_missing;
  for (const auto& [records, error] : unreadable_)
    if (!intersect(records, undated).is_empty()) return error;
  return cut;
}

void add_layout_point(std::vector<DateSpan>& spans, uint64_t lsn, int64_t time_ms) {
  DateSpan layout_point{.dates = {}, .is_even = true};
  layout_point.dates.add(lsn, time_ms);
  const auto is_later = [lsn](const DateSpan& span) { return span.dates.first_lsn > lsn; };
  if (time_ms != 0) spans.insert(std::ranges::find_if(spans, is_later), layout_point);
}

}  // namespace casbook::history
