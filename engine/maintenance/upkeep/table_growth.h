// Decides which tables of a book have to grow, and makes them grow.
//
// A table is due when it is three quarters full, or when a call has found no room in it. It then
// doubles in place. If the file has no addresses for that, a resize into another file comes first.
#pragma once

#include <array>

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
// An error's detail names the obstacle.
Result<GrowthPlan> plan_growth(const Config& config, const api::Core& core,
                               arena::GrowingTable table);

// Returns the limits with which a copy of the book has room for all that its tables hold.
NewLimits find_present_limits(const api::Core& core);

void offer_all_growth(const commit::Store& store);

// Doubles a table in place. `reserve_on_peers` is called once this host has the memory. If the
// commit fails, a later look() or a caller repeats it.
Result<void> grow_in_place(const api::Core& core, arena::Doublings doublings,
                           const std::function<Result<void>()>& reserve_on_peers = {});

// Watches the tables for the daemon of a single host or the leader of a cluster, and asks for one
// growth at a time. If a table cannot grow, it raises the trouble `table_not_growing` and withdraws
// the offer to callers, who then get book_full.
//
// An obstacle is looked at again every second. A resize that fails may have paused payments and
// used a term, so the wait before the next attempt doubles.
//
// One object outlasts all lives of a daemon. One thread at a time may call it.
class TableGrowth {
 public:
  // `config` must outlive this.
  explicit TableGrowth(const Config& config) : config_(config) {}

  // Returns the growth that should be carried out now, if any. It must be called often.
  std::optional<GrowthPlan> look(const api::Core& core);
  // Returns the doublings after `plan`, and after one more of each table that is half full.
  arena::Doublings foresee_doublings(const arena::Mapping& file,
                                     const std::optional<GrowthPlan>& plan) const;
  // Takes the outcome of that growth. wait_timeout means that a host has not answered.
  void note_outcome(const GrowthPlan& plan, const Result<void>& grown);
  // Ends the troubles of a host that does not lead any more.
  void stand_down();

 private:
  struct Watch {
    uint64_t capacity = 0, file_bytes = 0;  // The watch starts over when one of these changes.
    uint64_t used = 0, measured_lsn = 0;
    int64_t measure_ns = 0, plan_ns = 0;  // the earliest time for each
    uint32_t attempts = 0, failed_resizes = 0;
    std::string obstacle{};  // as reported
    std::string failure{};   // of the last attempt
  };

  Watch& watch_of(arena::GrowingTable table) { return watches_[static_cast<uint32_t>(table)]; }
  bool is_due(const api::Core& core, arena::GrowingTable table);
  std::optional<GrowthPlan> plan_if_due(const api::Core& core, arena::GrowingTable table);
  // An empty text ends the trouble.
  void report(arena::GrowingTable table, const std::string& obstacle);

  const Config& config_;
  std::array<Watch, std::size(arena::kGrowingTables)> watches_;
};

}  // namespace casbook::daemon
