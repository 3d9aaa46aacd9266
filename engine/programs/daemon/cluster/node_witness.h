// Lets a node's witness detect an older disk, as a peer would (replication/node/PROTOCOL.md, 17).
// That also works if the disks of a majority were rolled back together.
#pragma once

#include "maintenance/host/witness.h"
#include "transport/disk_runs.h"

namespace casbook::daemon {

// Not thread-safe. All functions block on the disk.
class NodeWitness {
 public:
  // `state` is the one with which the node starts.
  NodeWitness(const Config& config, journal::Storage& storage, const journal::JournalState& state)
      : config_(config), storage_(storage), state_(state), writer_(config, storage) {}

  // Call it before the consensus starts, in which a sole voter elects itself. Errors: damaged if
  // such a voter is behind the witness; those of the disk.
  Result<void> compare(const raft::Log& log);
  // Marks the disk as older if it is behind the witness. Call it before the node's first message.
  // Errors: those of the disk.
  Result<void> begin(transport::DiskRuns& runs);
  void update(const transport::DiskRuns& runs, bool is_urgent);

 private:
  const Config& config_;
  const journal::Storage& storage_;
  const journal::JournalState state_;
  WitnessWriter writer_;
  bool is_behind_ = false;
};

}  // namespace casbook::daemon
