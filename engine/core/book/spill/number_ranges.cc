#include "book/spill/number_ranges.h"

#include <algorithm>
#include <vector>

#include "base/assert.h"

namespace casbook::book {

namespace {

// Spans that are this close belong to one counter.
constexpr IdNumber kCounterGapMax = 4096;

}  // namespace

NumberSpan NumberSpan::join(const NumberSpan& other) const {
  return {std::min(first(), other.first()), std::max(last(), other.last())};
}

IdNumber NumberSpan::distance(const NumberSpan& other) const {
  if (other.first() > last()) return other.first() - last();
  return first() > other.last() ? first() - other.last() : 0;
}

bool NumberRanges::is_too_full_for(const NumberSpan& span) const {
  const auto is_near = [&](const NumberSpan& own) { return own.distance(span) <= kCounterGapMax; };
  return spans().size() == kSpansMax && std::ranges::none_of(spans(), is_near);
}

void NumberRanges::add(const NumberSpan& span) {
  CASBOOK_ASSERT(span.first() <= span.last());
  std::vector<NumberSpan> all(spans().begin(), spans().end());
  all.push_back(span);
  std::ranges::sort(all, {}, &NumberSpan::first);
  while (all.size() > 1) {
    size_t nearest = 0;
    const auto gap_after = [&](size_t i) { return all[i].distance(all[i + 1]); };
    for (size_t i = 1; i + 1 < all.size(); ++i)
      if (gap_after(i) < gap_after(nearest)) nearest = i;
    if (all.size() <= kSpansMax && gap_after(nearest) > kCounterGapMax) break;
    all[nearest] = all[nearest].join(all[nearest + 1]);
    all.erase(all.begin() + static_cast<ptrdiff_t>(nearest) + 1);
  }
  *this = {};
  count_ = all.size();
  std::ranges::copy(all, spans_);
}

void NumberRanges::add(const NumberRanges& other) {
  for (const NumberSpan& span : other.spans()) add(span);
}

}  // namespace casbook::book
