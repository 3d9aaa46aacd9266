// Finds where a time begins in the source of a restore, by the rule of history/calendar.h.
#include "backup/restore_source.h"

#include <algorithm>

#include "base/error.h"
#include "history/time_cuts.h"

namespace casbook::backup {

namespace {

class SourceDates {
 public:
  SourceDates(const RestoreSource& source, int64_t time_ms) : source_(source), time_ms_(time_ms) {}

  Result<SourceCut> find_cut() {
    for (uint64_t lsn = commit::kFirstLsn; lsn <= source_.last.lsn();) {
      const auto next = add_records_from(lsn);
      if (!next) return next.error();
      lsn = *next;
    }
    add_layout_points();
    const auto cut =
        history::find_cut_among(spans_, time_ms_, std::bind_front(&SourceDates::split, this));
    if (!cut) return cut.error();
    const history::Range undated{cut->lsn + 1,
                                 cut->next_lsn ? cut->next_lsn - 1 : source_.last.lsn()};
    for (const history::Range& gap : gaps_)
      if (const history::Range lack = history::intersect(gap, undated); !lack.is_empty())
        return SourceCut{*cut, lack};
    return SourceCut{*cut};
  }

 private:
  Result<void> scan(RecordCursor& cursor, std::vector<history::DateSpan>& spans) const {
    history::EvenSpans even({&time_ms_, 1}, spans);
    return source_.read(cursor, [&](std::span<const uint64_t> record, const auto*) {
      even.add(history::position_in(record).lsn(), history::date_in(record));
      return true;
    });
  }

  Result<void> split(const history::DateSpan& span, std::vector<history::DateSpan>& parts) const {
    RecordCursor cursor{{span.dates.first_lsn, span.dates.last_lsn}};
    auto read = scan(cursor, parts);
    if (!read || cursor.rest.is_empty()) return read;
    return base::error_of(Code::damaged,
                          source_.directory() + " lacks " + describe_records(cursor.rest));
  }

  // Adds one archive file, some records or a gap. Returns the LSN after them.
  Result<uint64_t> add_records_from(uint64_t lsn) {
    RecordCursor cursor{{lsn, source_.last.lsn()}};
    for (const RestoreSource* const part : source_.parts()) {
      const auto found = part->history->find(lsn);
      if (!found) return found.error();
      const history::Extent* const extent = *found;
      if (!extent || !extent->file || !extent->range.has(lsn)) continue;
      if (extent->range.first == lsn && extent->range.last <= source_.last.lsn()) {
        if (extent->file->dates.count != 0) spans_.push_back({extent->file->dates});
        return extent->range.last + 1;
      }
      cursor.rest.last = std::min(cursor.rest.last, extent->range.last);
    }
    (void)!scan(cursor, spans_);  // What cannot be read is a gap.
    if (cursor.rest.first != lsn) return cursor.rest.first;
    const uint64_t next = source_.find_record_after(lsn).value_or(source_.last.lsn() + 1);
    gaps_.push_back({lsn, next - 1});
    return next;
  }

  void add_layout_points() {
    std::map<uint64_t, int64_t> layout_points;
    for (const Start& start : source_.starts)
      layout_points[start.position().lsn()] = static_cast<int64_t>(start.header.created_ms);
    if (source_.retention.begins_ms != 0)
      layout_points[source_.retention.dropped_lsn] = source_.retention.begins_ms - 1;
    for (const auto& layout_point : layout_points)
      if (std::ranges::any_of(gaps_,
                              [&](history::Range gap) { return gap.has(layout_point.first); }))
        history::add_layout_point(spans_, layout_point.first, layout_point.second);
  }

  const RestoreSource& source_;
  const int64_t time_ms_;
  std::vector<history::DateSpan> spans_;
  std::vector<history::Range> gaps_;
};

}  // namespace

Result<SourceCut> find_source_cut(const RestoreSource& source, int64_t time_ms) {
  return SourceDates(source, time_ms).find_cut();
}

}  // namespace casbook::backup
