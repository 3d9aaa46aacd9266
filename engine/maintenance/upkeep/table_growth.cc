#include "maintenance/upkeep/table_growth.h"

#include <algorithm>

#include "arena/available_memory.h"
#include "arena/sparse_file.h"
#include "base/assert.h"
#include "base/byte_size.h"
#include "base/error.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "lease/listing.h"
#include "log/growth.h"
#include "log/log_reader.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/host/own_session.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/next_file.h"

namespace casbook::daemon {

using arena::GrowingTable;

namespace {

std::optional<uint64_t>& limit_of(NewLimits& limits, GrowingTable table) {
  constexpr std::optional<uint64_t> NewLimits::* kLimits[] = {
      &NewLimits::accounts, &NewLimits::ledgers, &NewLimits::holds, &NewLimits::leases};
  return limits.*kLimits[static_cast<uint32_t>(table)];
}

Error exceeds_memory_max(const Config& config) {
  return base::error_of(Code::no_memory,
                        "the book would exceed arena.memory_max (" +
                            base::format_bytes(config.memory_bytes_max) +
                            "). Raise that limit and restart the daemon on every host, or run "
                            "`casbook resize`");
}

Result<GrowthPlan> plan_growth_by_resize(const Config& config, const api::Core& core,
                                         GrowingTable table) {
  const arena::Mapping& file = *core.mapping;
  if (!expect_subscribers_caught_up(core.store, Subscribers::absent))
    return base::error_of(Code::backpressure,
                          "a subscriber that is not running has unread records. Start it, or "
                          "remove it with `casbook unfollow`");
  NewLimits limits = find_present_limits(core);
  limit_of(limits, table) = std::max(2 * file.capacity(table), measure_use(core, table));
  const auto next = plan_next_file(file, config.create.directory, config.book, limits);
  if (!next) return next.error();
  const uint64_t bytes = count_book_bytes(*next);
  if (bytes > config.memory_bytes_max) return exceeds_memory_max(config);
  if (auto room = arena::expect_memory(next->directory, bytes, arena::MemoryLimit::high); !room)
    return room.error();
  return GrowthPlan{.table = table, .resize = limits};
}

}  // namespace

uint64_t measure_use(const api::Core& core, GrowingTable table) {
  if (table == GrowingTable::accounts) return core.accounts.accounts_opened();
  if (table == GrowingTable::ledgers) return core.accounts.ledgers_opened();
  // A lease that has lapsed gives up its cell to the next one.
  if (table == GrowingTable::leases) return lease::Listing(core.store, core.lives).count().held;
  const book::HoldFill holds = book::estimate_hold_fill(core.store, core.tables);
  return holds.used - (book::can_spill(core.store) ? holds.spillable : 0);
}

// The hashed tables hold more than their capacity. One that has never doubled is copied as it
// stands if it does not fit otherwise.
NewLimits find_present_limits(const api::Core& core) {
  NewLimits limits;
  for (const GrowingTable table : arena::kGrowingTables)
    if (core.mapping->count_doublings(table) != 0)
      limit_of(limits, table) = std::max(core.mapping->capacity(table), measure_use(core, table));
  return limits;
}

Result<GrowthPlan> plan_growth(const Config& config, const api::Core& core, GrowingTable table) {
  const arena::Mapping& file = *core.mapping;
  const bool is_open = core.store.control().gate.load_acquire() & 1;  // [gate] Only looked at.
  if (!is_open && core.store.closed_code() == Code::quarantined)
    return base::error_of(Code::quarantined, "the book is quarantined");
  if (const uint64_t most = arena::traits_of(table).capacity_max; 2 * file.capacity(table) > most)
    return base::error_of(Code::book_full, "twice its size would exceed the limit of " +
                                               std::to_string(most) + " for any book");
  const arena::Doublings now = file.doublings();
  const arena::Doublings next = now.with(table, now.of(table) + 1);
  if (!file.reserved_doublings().covers(next)) return plan_growth_by_resize(config, core, table);
  if (arena::count_used_bytes(file.header(), next) > config.memory_bytes_max)
    return exceeds_memory_max(config);
  return GrowthPlan{.table = table, .doublings = next};
}

using arena::GrowingTable;

namespace {

constexpr int64_t kMeasureRestNs = 100'000'000;
// Reading the table of leases takes time, which must remain a small share of a core.
constexpr int64_t kRestPerMeasureTime = 100;
constexpr int64_t kPlanRestNs = 1'000'000'000;
// A host that restarts is no obstacle. It answers again, or counts as down, within these attempts.
constexpr int64_t kSilentHostRestNs = 100'000'000;
constexpr uint32_t kSilentHostAttempts = 30;
// From a minute to 17 hours, so that failures use up few of the book's terms.
constexpr int64_t kGrowthRetryNs = 60'000'000'000;
constexpr uint32_t kRetryDoublingsMax = 10;

}  // namespace

void offer_all_growth(const commit::Store& store) {
  for (const GrowingTable table : arena::kGrowingTables) log::offer_growth(store, table, true);
}

Result<void> grow_in_place(const api::Core& core, arena::Doublings doublings,
                           const std::function<Result<void>()>& reserve_on_peers) {
  CASBOOK_ASSERT(core.mapping->reserved_doublings().covers(doublings));
  auto reserved = log::allocate_tables(core.store, doublings, arena::MemoryLimit::high);
  if (reserved && reserve_on_peers) reserved = reserve_on_peers();
  if (!reserved) return reserved;
  log::approve_growth(core.store, doublings);
  commit_in_own_session(core, log::commit_growth);
  return {};
}

std::optional<GrowthPlan> TableGrowth::look(const api::Core& core) {
  if (log::has_approved_growth(core.store)) {
    commit_in_own_session(core, log::commit_growth);
    return std::nullopt;
  }
  for (const GrowingTable table : arena::kGrowingTables) {
    auto plan = plan_if_due(core, table);
    log::offer_growth(core.store, table, watch_of(table).obstacle.empty());
    if (plan) return plan;
  }
  return std::nullopt;
}

std::optional<GrowthPlan> TableGrowth::plan_if_due(const api::Core& core, GrowingTable table) {
  Watch& watch = watch_of(table);
  const uint64_t capacity = core.mapping->capacity(table);
  const uint64_t file_bytes = core.mapping->header().file_bytes;
  if (watch.capacity != capacity || watch.file_bytes != file_bytes) {
    report(table, {});
    watch = {.capacity = capacity, .file_bytes = file_bytes};
  }
  if (!is_due(core, table)) {
    report(table, {});
    if (base::monotonic_ns() >= watch.plan_ns) watch.failure.clear();
    return std::nullopt;
  }
  report(table, watch.failure);
  if (base::monotonic_ns() < watch.plan_ns) return std::nullopt;
  // Callers that still find no room repeat their request.
  if (!watch.failure.empty()) log::forget_urge(core.store, table);
  watch.plan_ns = base::monotonic_ns() + kPlanRestNs;
  const auto plan = plan_growth(config_, core, table);
  if (!plan) {
    watch.failure = plan.error().detail;
    return std::nullopt;
  }
  if (watch.attempts++ == 0)
    log_event(Severity::info, "table_growing",
              {{"table", arena::traits_of(table).name},
               {"used", watch.used},
               {"from", capacity},
               {"to", 2 * capacity}});
  return *plan;
}

bool TableGrowth::is_due(const api::Core& core, GrowingTable table) {
  Watch& watch = watch_of(table);
  const auto is_filled = [&watch] { return 4 * watch.used >= 3 * watch.capacity; };
  const int64_t now_ns = base::monotonic_ns();
  const uint64_t end_lsn = log::log_end(core.store);
  // Without a commit a table does not fill, but leases lapse.
  if (now_ns >= watch.measure_ns && (end_lsn != watch.measured_lsn || is_filled())) {
    watch.used = measure_use(core, table);
    watch.measured_lsn = end_lsn;
    if (table == GrowingTable::holds || table == GrowingTable::leases)
      watch.measure_ns =
          now_ns + std::max(kMeasureRestNs, kRestPerMeasureTime * (base::monotonic_ns() - now_ns));
  }
  return is_filled() || log::is_growth_urged(core.store, table);
}

arena::Doublings TableGrowth::foresee_doublings(const arena::Mapping& file,
                                                const std::optional<GrowthPlan>& plan) const {
  arena::Doublings foreseen = file.doublings();
  for (const GrowingTable table : arena::kGrowingTables) {
    const Watch& watch = watches_[static_cast<uint32_t>(table)];
    const arena::Doublings next = foreseen.with(table, foreseen.of(table) + 1);
    const bool is_near =
        (plan && plan->table == table) ||
        (watch.capacity == file.capacity(table) && 2 * watch.used >= watch.capacity);
    if (is_near && file.reserved_doublings().covers(next) &&
        arena::count_used_bytes(file.header(), next) <= config_.memory_bytes_max)
      foreseen = next;
  }
  return foreseen;
}

void TableGrowth::note_outcome(const GrowthPlan& plan, const Result<void>& grown) {
  if (grown || grown.error().code == Code::not_leader) return;
  const Error& failure = grown.error();
  Watch& watch = watch_of(plan.table);
  const bool is_silence = failure.code == Code::wait_timeout;
  if (is_silence && watch.attempts < kSilentHostAttempts) {
    watch.plan_ns = base::monotonic_ns() + kSilentHostRestNs;
  } else if (is_silence || failure.code == Code::no_memory || !plan.resize) {
    watch.failure = failure.detail;
  } else {
    watch.plan_ns = base::monotonic_ns() +
                    (kGrowthRetryNs << std::min(watch.failed_resizes++, kRetryDoublingsMax));
    watch.failure = "the resize failed, and will be tried again later: " + failure.message();
  }
}

void TableGrowth::stand_down() {
  for (const GrowingTable table : arena::kGrowingTables) report(table, {});
}

void TableGrowth::report(GrowingTable table, const std::string& obstacle) {
  if (std::exchange(watch_of(table).obstacle, obstacle) == obstacle) return;
  const std::string name = arena::traits_of(table).name;
  if (obstacle.empty()) {
    clear_trouble("table_not_growing", name);
    return;
  }
  raise_trouble({.name = "table_not_growing",
                 .subject = name,
                 .severity = Severity::warn,
                 .text = "the table of " + name +
                         " is at least three quarters full and cannot grow, because " + obstacle});
}

}  // namespace casbook::daemon
