// Decides when the daemon of a single host, or the leader of a cluster, resizes the book because a
// table fills up (growth_plan.h), and raises the trouble `table_not_growing` where it cannot.
//
// An obstacle that is seen in advance costs nothing, and is looked at again every second. A resize
// that fails may have paused payments and used a term, so the wait before the next attempt doubles.
//
// One object outlasts all lives of a daemon. One thread at a time may call it.
#pragma once

#include <map>

#include "daemon/serving/growth_plan.h"

namespace casbook::daemon {

class TableGrowth {
 public:
  // `config` must outlive this.
  explicit TableGrowth(const Config& config) : config_(config) {}

  // Returns the limits to which the book should be resized now, if any. To be called often.
  std::optional<NewLimits> look(const api::Core& core);
  // Takes the outcome of the resize that look() has asked for.
  void note_outcome(const Result<void>& resized);
  // Ends the troubles of a host that does not lead any more.
  void stand_down() { report({}); }

  // Returns whether a table of accounts or ledgers that fills up now is expected to grow.
  bool is_able(const api::Core& core) const;

 private:
  using Obstacles = std::map<std::string, std::string>;  // by table: the text of its trouble

  std::vector<TableFill> find_due(const api::Core& core, int64_t now_ns);
  std::string find_obstacle(const api::Core& core, const GrowthPlan& plan, int64_t now_ns) const;
  void report(Obstacles obstacles);

  const Config& config_;
  uint64_t file_ = 0;  // the incarnation that the next two are of
  std::vector<TableFill> hashed_due_;
  uint64_t measured_lsn_ = 0;
  int64_t measure_ns_ = 0, plan_ns_ = 0, retry_ns_ = 0;  // the earliest time for each
  uint32_t failures_ = 0;                                // in a row
  std::string failure_;                                  // the last one
  Obstacles obstacles_;
};

}  // namespace casbook::daemon
