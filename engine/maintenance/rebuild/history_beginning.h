// Makes the checkpoint at which a journal's history begins after a drop (history/retention.h).
#pragma once

#include <functional>
#include <string>

#include "history/retention.h"

namespace casbook::daemon {

// Returns an error if the journal lacks what a replay up to that record needs.
Result<void> expect_reachable(const std::string& journal_directory, uint64_t lsn);

struct DropOutcome {
  Result<void> dropped;    // as `drop` has returned it
  Result<void> beginning;  // An error says why a restore does not reach back to the drop.
};

// Replays the history up to the last record to drop, saves that state, and calls `drop`. On a full
// disk it saves the state after the drop instead, from memory.
DropOutcome drop_with_beginning(const std::string& journal_directory, history::Retention retention,
                                const std::string& shm_directory,
                                const std::function<Result<void>()>& drop);

}  // namespace casbook::daemon
