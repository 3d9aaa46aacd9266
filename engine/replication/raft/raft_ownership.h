// Who frees the memory that crosses libraft's border.
//
// Release 0.22.1 hands back the caller's own array of entries, and takes over the configurations
// that it is given. Its main branch has the same version number, but allocates a new array and
// copies the configurations, and the caller has to free both. Only trying it tells them apart.
#pragma once

#include <stdbool.h>

struct RaftOwnership {
  bool allocates_entry_arrays;        // raft_update::entries.batch
  bool copies_started_configuration;  // of RAFT_START
  bool copies_changed_configuration;  // of RAFT_CONFIGURATION
};

// Runs a scratch node through those three cases. Returns kRaftShimOk, kRaftShimNoMemory, or
// kRaftShimUnknownLibrary if the library behaves in neither way.
int raft_probe_ownership(struct RaftOwnership* ownership);
