// Which tables of a book have to grow, and by how much they may.
//
// A table is due when it is three quarters full. It doubles, or grows by a half or a quarter if the
// old and the new file would otherwise exceed arena.memory_max. Payment IDs are no such table.
#pragma once

#include <array>
#include <vector>

#include "api/core.h"
#include "daemon/runtime/config.h"
#include "daemon/serving/resize.h"

namespace casbook::daemon {

struct TableFill {
  const char* name;  // as in the configuration
  std::optional<uint64_t> NewLimits::*limit;
  uint64_t used, capacity;
  uint64_t capacity_max;  // of any book

  bool is_due() const { return 4 * used >= 3 * capacity; }
};

// Measures accounts and ledgers, at the cost of two loads.
std::array<TableFill, 2> measure_counted_tables(const api::Core& core);
// Measures leases and holds, by reading their cells.
std::array<TableFill, 2> measure_hashed_tables(const api::Core& core);

struct GrowthPlan {
  NewLimits limits{};                // empty: no table can grow
  uint64_t file_bytes = 0;           // of the new file
  std::vector<TableFill> refused{};  // the tables that may not grow
};
// Plans the growth of the tables in `due`. The earlier ones get the memory first.
GrowthPlan plan_growth(const Config& config, const arena::Mapping& file,
                       const std::vector<TableFill>& due);

}  // namespace casbook::daemon
