// Replays a part of a source's history into a checkpoint that exists only during one call.
#pragma once

#include "maintenance/rebuild/history_replay.h"

namespace casbook::daemon {

// Gets the storage that has the checkpoint, and its name and header.
using UseCheckpoint = std::function<Result<void>(const journal::Storage&, const backup::Start&)>;

// The book and its checkpoint take memory in `shm_directory`. It writes no ID runs.
// Errors: those of replay_history() and of `use`.
Result<void> with_replayed_checkpoint(const backup::RestoreSource& from, const backup::Start& start,
                                      ReplayLimit limit, const std::string& shm_directory,
                                      const UseCheckpoint& use);

}  // namespace casbook::daemon
