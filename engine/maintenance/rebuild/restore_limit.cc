#include "maintenance/rebuild/restore_limit.h"

#include <algorithm>

#include "backup/source_times.h"
#include "base/assert.h"
#include "base/error.h"
#include "support/time_text.h"

namespace casbook::daemon {

namespace {

Error describe_no_earlier_state(const backup::RestoreSource& from) {
  const backup::Start& oldest = from.starts.back();
  const bool is_beginning =
      from.retention.begins_ms != 0 && oldest.position().lsn() == from.retention.dropped_lsn;
  const int64_t earliest_ms =
      is_beginning ? from.retention.begins_ms : static_cast<int64_t>(oldest.header.created_ms);
  return base::bad_argument("--until: expected " + format_time(earliest_ms) +
                            " or later, because " + from.directory() + " has no earlier state");
}

Result<void> limit_by_time(const backup::RestoreSource& from, RestorePlan& plan) {
  const auto found = backup::find_source_cut(from, plan.limit.time_ms + 1);
  if (!found) return found.error();
  const past::Cut& cut = found->cut;
  if (cut.lsn == 0 && !found->gap)
    return base::bad_argument("--until: expected a time after the book's first record");
  if (cut.lsn == 0) return describe_no_earlier_state(from);
  if (found->gap) {
    auto accepted = from.tolerate(
        base::bad_argument("--until: expected a time that the history covers, but " +
                           from.directory() + " lacks " + backup::describe_records(*found->gap) +
                           ", which the book reached at " + format_time(cut.time_ms)));
    if (!accepted) return accepted;
    plan.limit.lsn = found->gap->first - 1;
  } else if (cut.next_lsn != 0) {
    plan.limit.lsn = cut.next_lsn - 1;
  }
  if (cut.is_doubtful) from.warn(past::describe_doubtful_cut(cut.next_lsn));
  if (const auto last = from.marks()(cut.lsn)) plan.last_time_ms = last->time_ms;
  return {};
}

Result<void> limit_by_position(const backup::RestoreSource& from, Position position,
                               RestorePlan& plan) {
  const auto record = from.marks()(position.lsn());
  if (record ? record->position != position
             : std::ranges::count(from.starts, position, &backup::Start::position) == 0)
    return base::bad_argument("--until: expected a position in the history of " + from.directory() +
                              ", which ends at " + std::to_string(from.last.value) + ", got " +
                              std::to_string(position.value));
  plan.limit.lsn = position.lsn();
  return {};
}

}  // namespace

Result<RestorePlan> plan_restore(const backup::RestoreSource& from, const RestoreOptions& options) {
  CASBOOK_ASSERT(!from.starts.empty());  // open_restore_source() refuses a source without one.
  RestorePlan plan{options.limit, from.starts};
  Result<void> limited;
  if (options.until)
    limited = limit_by_position(from, *options.until, plan);
  else if (options.limit.time_ms != INT64_MAX)
    limited = limit_by_time(from, plan);
  if (!limited) return limited.error();
  std::erase_if(plan.starts, [&](const backup::Start& start) {
    return start.position().lsn() > plan.limit.lsn || start.position() > options.start_max;
  });
  if (plan.starts.empty()) return describe_no_earlier_state(from);
  return plan;
}

}  // namespace casbook::daemon
