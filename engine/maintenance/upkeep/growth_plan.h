// Decides which tables of a book have to grow, and how.
//
// A table is due when it is three quarters full, or when a call has found no room in it. It then
// doubles in place. If the file has no addresses for that, a resize into another file comes first.
#pragma once

#include "api/core.h"
#include "maintenance/host/config.h"
#include "maintenance/rebuild/resize.h"

namespace casbook::daemon {

// Returns how much of a table's capacity is taken. For holds and leases, this reads cells.
uint64_t measure_use(const api::Core& core, arena::GrowingTable table);

struct GrowthPlan {
  arena::GrowingTable table{};
  arena::Doublings doublings{};       // of all tables afterwards
  std::optional<NewLimits> resize{};  // if it is set, the book is copied instead
};
// `may_convert` says whether all hosts can open format 10. An error's detail names the obstacle.
Result<GrowthPlan> plan_growth(const Config& config, const api::Core& core,
                               arena::GrowingTable table, bool may_convert);

}  // namespace casbook::daemon
