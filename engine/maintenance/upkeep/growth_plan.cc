#include "maintenance/upkeep/growth_plan.h"

#include <algorithm>

#include "arena/available_memory.h"
#include "arena/sparse_file.h"
#include "base/assert.h"
#include "base/byte_size.h"
#include "base/error.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "lease/listing.h"
#include "maintenance/host/arena_room.h"
#include "maintenance/rebuild/next_file.h"

namespace casbook::daemon {

using arena::GrowingTable;

namespace {

Error exceeds_memory_max(const Config& config) {
  return base::error_of(Code::no_memory,
                        "the book would exceed arena.memory_max (" +
                            base::format_bytes(config.memory_bytes_max) +
                            "). Raise that limit and restart the daemon on every host, or run "
                            "`casbook resize`");
}

Result<GrowthPlan> plan_growth_by_resize(const Config& config, const api::Core& core,
                                         GrowingTable table, bool may_convert) {
  const arena::Mapping& file = *core.mapping;
  if (file.header().format_version < arena::kFormatVersionExtended)
    return base::error_of(Code::format_older,
                          "the book has the format of an earlier release. Run `casbook upgrade`");
  if (!expect_subscribers_caught_up(core.store, Subscribers::absent))
    return base::error_of(Code::backpressure,
                          "a subscriber that is not running has unread records. Start it, or "
                          "remove it with `casbook unfollow`");
  constexpr std::optional<uint64_t> NewLimits::*kLimits[] = {
      &NewLimits::accounts, &NewLimits::ledgers, &NewLimits::holds, &NewLimits::leases};
  NewLimits limits{.grows_in_place = may_convert};
  // The hashed tables hold more than their capacity.
  for (const GrowingTable each : arena::kGrowingTables)
    if (each == table || file.count_doublings(each) != 0)
      limits.*kLimits[static_cast<uint32_t>(each)] =
          std::max(file.capacity(each) * (each == table ? 2 : 1), measure_use(core, each));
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
  return holds.used - (book::can_spill(core.store, core.tables) ? holds.spillable : 0);
}

Result<GrowthPlan> plan_growth(const Config& config, const api::Core& core, GrowingTable table,
                               bool may_convert) {
  CASBOOK_ASSERT(config.memory_bytes_max != 0);
  const arena::Mapping& file = *core.mapping;
  const bool is_open = core.store.control().gate.load_acquire() & 1;  // [gate] Only looked at.
  if (!is_open && core.store.closed_code() == Code::quarantined)
    return base::error_of(Code::quarantined, "the book is quarantined");
  if (const uint64_t most = arena::traits_of(table).capacity_max; 2 * file.capacity(table) > most)
    return base::error_of(Code::book_full, "twice its size would exceed the limit of " +
                                               std::to_string(most) + " for any book");
  const arena::Doublings now = file.doublings();
  const arena::Doublings next = now.with(table, now.of(table) + 1);
  if (!file.reserved_doublings().covers(next))
    return plan_growth_by_resize(config, core, table, may_convert);
  if (arena::count_used_bytes(file.header(), next) > config.memory_bytes_max)
    return exceeds_memory_max(config);
  return GrowthPlan{.table = table, .doublings = next};
}

}  // namespace casbook::daemon
