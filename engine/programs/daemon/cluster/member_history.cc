#include "daemon/cluster/member_history.h"

#include <algorithm>

#include "base/error.h"
#include "daemon/cluster/history_rules.h"

namespace casbook::daemon {

Result<void> expect_other_copies(const ClusterHistory& history, uint64_t leaving,
                                 const std::vector<raft::Server>& members,
                                 const ControlCommands::MustStop& must_stop) {
  const auto host = std::ranges::find(members, leaving, &raft::Server::id);
  if (host == members.end()) return {};
  std::string silent;
  const auto ask = [&](const raft::Server& member) -> std::optional<history::StoredRanges> {
    if (auto stored_ranges = history.ask(member, must_stop)) return std::move(*stored_ranges);
    silent += (silent.empty() ? "node " : ", node ") + std::to_string(member.id);
    return std::nullopt;
  };
  const uint64_t committed_lsn = history.describe_own().committed.lsn();
  MemberRanges remaining;
  for (const raft::Server& member : members) {
    if (member.id == leaving) continue;
    const auto& stored_ranges = remaining.emplace_back(ask(member));
    if (stored_ranges &&
        stored_ranges->list_sound() == history::RangeSet{{1, stored_ranges->committed_lsn}} &&
        stored_ranges->committed_lsn >= committed_lsn)
      return {};
  }
  const auto stored_ranges = ask(*host);
  const history::RangeSet last_copies = find_last_copies(stored_ranges, remaining);
  if (last_copies.empty()) return {};
  const std::string id = std::to_string(leaving);
  return base::bad_argument(
      "ID " + id + ": node " + id + (stored_ranges ? " has" : " may have") +
      " the last copy of the records " + history::describe_ranges(last_copies) +
      (silent.empty() ? "" : ". Not answering: " + silent) +
      ". Let it run until another host has fetched them, or pass --force to lose "
      "that part of the history");
}

Json describe_history_of(const ClusterHistory& history, const raft::Server& host,
                         const ControlCommands::MustStop& must_stop) {
  const auto stored_ranges = history.ask(host, must_stop);
  if (!stored_ranges) return {{"answers", false}, {"error", stored_ranges.error().message()}};
  const auto count_present = [&](const history::RangeSet& ranges) {
    uint64_t count = 0;
    for (const history::Range& range : history::subtract_ranges(ranges, stored_ranges->absent))
      count += range.count();
    return count;
  };
  const history::RangeSet all{{stored_ranges->dropped_lsn + 1, stored_ranges->committed_lsn}};
  const uint64_t missing =
      count_present(history::subtract_ranges(all, stored_ranges->list_sound()));
  return {{"answers", true}, {"records", count_present(all)}, {"missing", missing}};
}

}  // namespace casbook::daemon
