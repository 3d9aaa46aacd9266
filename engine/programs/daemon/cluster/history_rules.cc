#include "daemon/cluster/history_rules.h"

#include <algorithm>

namespace casbook::daemon {

history::RangeSet find_absent_records(const history::StoredRanges& own,
                                      const MemberRanges& others) {
  history::RangeSet lacked = own.list_gaps();
  history::RangeSet known_absent = own.absent;
  bool have_all_answered = true;
  for (const auto& other : others) {
    have_all_answered &= other.has_value();
    if (!other) continue;
    lacked = history::subtract_ranges(lacked, other->held);
    known_absent = history::unite_ranges(std::move(known_absent), other->absent);
  }
  if (have_all_answered) return lacked;
  return history::subtract_ranges(lacked, history::subtract_ranges(lacked, known_absent));
}

uint64_t find_dropped_lsn(const history::StoredRanges& own, const MemberRanges& others) {
  const history::RangeSet absent = find_absent_records(own, others);
  uint64_t dropped_lsn = own.dropped_lsn;
  if (absent.empty() || absent.front().first != dropped_lsn + 1) return dropped_lsn;
  for (const auto& other : others)
    if (other) dropped_lsn = std::max(dropped_lsn, other->dropped_lsn);
  return std::min(dropped_lsn, absent.front().last);
}

// Consensus keeps the records that are newer than what the remaining members have applied.
history::RangeSet find_last_copies(const std::optional<history::StoredRanges>& leaving,
                                   const MemberRanges& remaining) {
  history::StoredRanges together;
  for (const auto& member : remaining) {
    if (!member) continue;
    together.committed_lsn = std::max(together.committed_lsn, member->committed_lsn);
    together.dropped_lsn = std::max(together.dropped_lsn, member->dropped_lsn);
    together.held = history::unite_ranges(std::move(together.held), member->list_sound());
    together.absent = history::unite_ranges(std::move(together.absent), member->absent);
  }
  if (!leaving) return history::subtract_ranges(together.list_gaps(), together.absent);
  if (std::ranges::none_of(remaining, [](const auto& member) { return member.has_value(); }))
    return leaving->list_sound();
  together.held.push_back({together.committed_lsn + 1, UINT64_MAX});
  return history::subtract_ranges(leaving->held, history::join_ranges(std::move(together.held)));
}

}  // namespace casbook::daemon
