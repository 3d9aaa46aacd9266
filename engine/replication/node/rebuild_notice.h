// Tells the callers in an arena that is being replaced, or that is catching up, what the cluster
// has committed meanwhile (PROTOCOL.md, section 6).
#pragma once

#include "commit/store.h"
#include "raft/log.h"

namespace casbook::replicate {

// Returns whether the log continues the arena's durable records. Only then do the arena's account
// handles mean the same to the leader.
bool continues_arena(const raft::Log& log, const commit::Store& store);

// Does nothing unless the log continues the arena. Preconditions: entry `index` is committed, and
// an arena whose role is sealed will never follow again.
void announce_committed(const commit::Store& store, const raft::Log& log, uint64_t index);

}  // namespace casbook::replicate
