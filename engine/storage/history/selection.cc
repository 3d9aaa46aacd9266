#include "history/selection.h"

#include <algorithm>

#include "base/assert.h"
#include "journal/record_body.h"

namespace casbook::history {

Range intersect(Range a, Range b) { return {std::max(a.first, b.first), std::min(a.last, b.last)}; }

void Selection::add(Range range) {
  if (range.is_empty()) return;
  CASBOOK_ASSERT(ranges_.empty() || ranges_.back().last < range.first);
  ranges_.push_back(range);
}

void Selection::advance() {
  CASBOOK_ASSERT(!is_done());
  ++taken_count_;
  Range& range = ranges_[at_];
  if (range.first == range.last)
    ++at_;
  else
    ++range.first;
}

std::vector<Range> Selection::list_next(uint64_t count) const {
  std::vector<Range> next;
  for (size_t i = at_; i < ranges_.size() && count != 0; ++i) {
    next.push_back(intersect(ranges_[i], {ranges_[i].first, ranges_[i].first + count - 1}));
    count -= next.back().count();
  }
  return next;
}

BodyEnd read_body(std::span<const std::byte> body, Range lsns, Selection& wanted,
                  const WordSink& sink) {
  journal::BodyReader reader(body);
  journal::BodyRecord record;
  log::EncodedRecord scratch;
  for (uint64_t lsn = lsns.first; wanted.has_next_in(lsns); ++lsn) {
    for (const uint64_t next = wanted.next(); lsn < next; ++lsn)
      if (!reader.skip(record) || record.position.lsn() != lsn) return BodyEnd::malformed;
    if (!reader.next(record) || record.position.lsn() != lsn) return BodyEnd::malformed;
    if (lsn == lsns.last && !reader.is_at_end()) return BodyEnd::malformed;
    if (!sink(reader.expand(record, scratch))) return BodyEnd::stopped;
    wanted.advance();
  }
  return BodyEnd::read;
}

}  // namespace casbook::history
