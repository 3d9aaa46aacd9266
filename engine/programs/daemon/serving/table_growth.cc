#include "daemon/serving/table_growth.h"

#include <algorithm>

#include "base/assert.h"
#include "base/byte_size.h"
#include "daemon/runtime/troubles.h"
#include "daemon/serving/arena_room.h"
#include "daemon/serving/next_file.h"
#include "log/log_reader.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kMeasureRestNs = 100'000'000;
// Reading the table of leases takes time, which must remain a small share of a core.
constexpr int64_t kRestPerMeasureTime = 100;
constexpr int64_t kPlanRestNs = 1'000'000'000;
// From a minute to 17 hours, so that failures use up few of the book's terms.
constexpr int64_t kGrowthRetryNs = 60'000'000'000;
constexpr uint32_t kRetryDoublingsMax = 10;

std::string explain_refusal(const TableFill& table, uint64_t memory_bytes_max) {
  if (table.capacity >= table.capacity_max) return "it has the largest size that a book can have";
  return "the old and the new file together would exceed arena.memory_max (" +
         base::format_bytes(memory_bytes_max) +
         "). Raise that limit and restart the daemon, or run `casbook resize`";
}

}  // namespace

bool TableGrowth::is_able(const api::Core& core) const {
  return config_.memory_bytes_max != 0 && !obstacles_.contains("accounts") &&
         !obstacles_.contains("ledgers") &&
         core.mapping->header().format_version == arena::kFormatVersion;
}

std::optional<NewLimits> TableGrowth::look(const api::Core& core) {
  const int64_t now_ns = base::monotonic_ns();
  if (config_.memory_bytes_max == 0) return std::nullopt;
  if (file_ != core.mapping->header().incarnation) {
    file_ = core.mapping->header().incarnation;
    hashed_due_.clear();
    measured_lsn_ = 0;
    measure_ns_ = plan_ns_ = 0;
  }
  if (now_ns < plan_ns_) return std::nullopt;
  const std::vector<TableFill> due = find_due(core, now_ns);
  if (due.empty()) {
    report({});
    return std::nullopt;
  }
  plan_ns_ = now_ns + kPlanRestNs;
  const GrowthPlan plan = plan_growth(config_, *core.mapping, due);
  const std::string obstacle = find_obstacle(core, plan, now_ns);
  Obstacles obstacles;
  for (const TableFill& table : plan.refused)
    obstacles.emplace(table.name, explain_refusal(table, config_.memory_bytes_max));
  for (const TableFill& table : due) {
    if (obstacles.contains(table.name)) continue;
    if (!obstacle.empty())
      obstacles.emplace(table.name, obstacle);
    else
      log_event(Severity::info, "table_growing",
                {{"table", table.name},
                 {"used", table.used},
                 {"from", table.capacity},
                 {"to", (plan.limits.*table.limit).value_or(0)}});
  }
  report(std::move(obstacles));
  if (!obstacle.empty() || plan.limits == NewLimits{}) return std::nullopt;
  return plan.limits;
}

void TableGrowth::note_outcome(const Result<void>& resized) {
  CASBOOK_ASSERT(config_.memory_bytes_max != 0);
  if (resized) {
    failures_ = 0;
    return;
  }
  retry_ns_ = base::monotonic_ns() + (kGrowthRetryNs << std::min(failures_++, kRetryDoublingsMax));
  failure_ = resized.error().message();
  plan_ns_ = 0;
}

std::vector<TableFill> TableGrowth::find_due(const api::Core& core, int64_t now_ns) {
  const auto is_due = [](const TableFill& table) { return table.is_due(); };
  // Without a commit a table does not fill, but leases lapse.
  const uint64_t end_lsn = log::log_end(core.store);
  if (now_ns >= measure_ns_ && (end_lsn != measured_lsn_ || !hashed_due_.empty())) {
    hashed_due_.clear();
    std::ranges::copy_if(measure_hashed_tables(core), std::back_inserter(hashed_due_), is_due);
    measured_lsn_ = end_lsn;
    measure_ns_ =
        now_ns + std::max(kMeasureRestNs, kRestPerMeasureTime * (base::monotonic_ns() - now_ns));
  }
  std::vector<TableFill> due;
  std::ranges::copy_if(measure_counted_tables(core), std::back_inserter(due), is_due);
  due.insert(due.end(), hashed_due_.begin(), hashed_due_.end());
  return due;
}

// Returns why no table can grow now, or nothing.
std::string TableGrowth::find_obstacle(const api::Core& core, const GrowthPlan& plan,
                                       int64_t now_ns) const {
  // A resize converts the book, and programs of an earlier release could not open it any more.
  if (core.mapping->header().format_version != arena::kFormatVersion)
    return "the book has the format of an earlier release. Run `casbook upgrade`";
  const bool is_open = core.store.control().gate.load_acquire() & 1;  // [gate] Only looked at.
  if (!is_open && core.store.closed_code() == Code::quarantined) return "the book is quarantined";
  if (!expect_subscribers_caught_up(core.store, Subscribers::absent))
    return "a subscriber that is not running has unread records. Start it, or remove it with "
           "`casbook unfollow`";
  if (!has_room(config_.create.directory, plan.file_bytes))
    return config_.create.directory + " has no room for the new file. Free some memory";
  if (now_ns < retry_ns_) return "the resize failed, and will be tried again later: " + failure_;
  return {};
}

void TableGrowth::report(Obstacles obstacles) {
  for (const auto& [table, text] : obstacles_)
    if (!obstacles.contains(table)) clear_trouble("table_not_growing", table);
  obstacles_ = std::move(obstacles);
  for (const auto& [table, text] : obstacles_) {
    std::string whole = "the table of " + table;
    whole += " is at least three quarters full and cannot grow, because " + text;
    raise_trouble({.name = "table_not_growing",
                   .subject = table,
                   .severity = Severity::warn,
                   .text = std::move(whole)});
  }
}

}  // namespace casbook::daemon
