#include "daemon/serving/growth_plan.h"

#include <algorithm>

#include "arena/header.h"
#include "base/assert.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "daemon/serving/next_file.h"
#include "lease/listing.h"

namespace casbook::daemon {

namespace {

// Returns the size of the file with these limits, if the two files fit into the memory limit.
std::optional<uint64_t> find_size_within_limit(const Config& config, const arena::Mapping& file,
                                               const NewLimits& limits) {
  const auto request = plan_next_file(file, config.create.directory, config.book, limits);
  const auto header = request ? arena::lay_out(*request, arena::kPageBytes) : request.error();
  if (!header || file.header().file_bytes + header->file_bytes > config.memory_bytes_max)
    return std::nullopt;
  return header->file_bytes;
}

// Adds the table's largest step that fits to the plan, and returns whether one does.
bool try_add_step(const Config& config, const arena::Mapping& file, const TableFill& table,
                  GrowthPlan& plan) {
  // The hashed tables hold more than their nominal capacity.
  const uint64_t base = std::max(table.capacity, table.used);
  for (const uint64_t divisor : {1u, 2u, 4u}) {
    const uint64_t capacity = std::min(base + (base + divisor - 1) / divisor, table.capacity_max);
    if (capacity <= table.capacity) return false;
    NewLimits limits = plan.limits;
    limits.*table.limit = capacity;
    if (const auto bytes = find_size_within_limit(config, file, limits)) {
      plan.limits = limits;
      plan.file_bytes = *bytes;
      return true;
    }
  }
  return false;
}

}  // namespace

std::array<TableFill, 2> measure_counted_tables(const api::Core& core) {
  const arena::Geometry& geometry = core.mapping->geometry();
  return {{{"accounts", &NewLimits::accounts, core.accounts.accounts_opened(), geometry.accounts,
            kAccountsMax},
           {"ledgers", &NewLimits::ledgers, core.accounts.ledgers_opened(), geometry.ledgers,
            kLedgersMax}}};
}

std::array<TableFill, 2> measure_hashed_tables(const api::Core& core) {
  const arena::Geometry& geometry = core.mapping->geometry();
  // A lease that has lapsed gives up its cell to the next one.
  const uint64_t leases = lease::Listing(core.store, core.lives).count().held;
  const book::HoldFill holds = book::estimate_hold_fill(core.store, core.tables);
  const uint64_t lasting_holds =
      holds.used - (book::can_spill(core.store, core.tables) ? holds.spillable : 0);
  return {{{"holds", &NewLimits::holds, lasting_holds, arena::holds_of(geometry), kHoldsMax},
           {"leases", &NewLimits::leases, leases, geometry.leases, kLeasesMax}}};
}

GrowthPlan plan_growth(const Config& config, const arena::Mapping& file,
                       const std::vector<TableFill>& due) {
  GrowthPlan plan;
  for (const TableFill& table : due) {
    CASBOOK_ASSERT(table.is_due());
    if (!try_add_step(config, file, table, plan)) plan.refused.push_back(table);
  }
  return plan;
}

}  // namespace casbook::daemon
