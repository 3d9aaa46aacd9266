// Decides where a restore ends, and from which checkpoints it can begin.
#pragma once

#include "maintenance/rebuild/restore.h"

namespace casbook::daemon {

struct RestorePlan {
  ReplayLimit limit;                  // with the LSN of the last record that is kept
  std::vector<backup::Start> starts;  // There is at least one, and the newest comes first.
  int64_t last_time_ms = 0;           // of the last record that a limit by time keeps
};

// Errors: bad_argument if the source does not reach the limit; damaged.
Result<RestorePlan> plan_restore(const backup::RestoreSource& from, const RestoreOptions& options);

}  // namespace casbook::daemon
