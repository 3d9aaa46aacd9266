// The parts of a Node that all of its roles use, and that outlive each role.
#pragma once

#include "base/clock.h"
#include "node/laggards.h"
#include "node/membership.h"
#include "node/replica_state.h"
#include "transport/disk_runs.h"
#include "transport/transport.h"

namespace casbook::replicate {

struct NodeOptions {
  Server self;
  // The members to assume if the journal has not recorded any (journal/configuration_file.h). A
  // node without a log starts with these as its peers.
  Configuration configuration;
  raft::ConsensusOptions consensus{};
  transport::TransportOptions transport{};
  uint64_t entry_bytes_max = 32 << 10;
  // Limits on uncommitted entries. They bound what a deposed leader must discard one by one (D4).
  uint64_t window_entries = 4096;
  uint64_t window_bytes = 4ull << 20;
  LagLimits lag{};
  raft::WriteDelayLimits write{};
  uint64_t digest_bytes_per_second = 8ull << 20;  // the rate of comparing cells; 0 disables it
  uint64_t preferred_leader = 0;                  // 0: none
};

struct NodeContext {
  const raft::Rules& rules() const { return consensus.rules(); }
  int64_t heartbeat_ns() const { return options.consensus.heartbeat_ms * base::kNsPerMs; }
  int64_t election_timeout_ns() const {
    return options.consensus.election_timeout_ms * base::kNsPerMs;
  }
  // Returns whether that peer was heard within an election timeout.
  bool is_there(uint64_t node) const {
    const int64_t heard_ns = transport->heard_ns(node);
    return heard_ns != 0 && now_ns - heard_ns < election_timeout_ns();
  }
  void send(const Outgoing& message) const { transport->send({&message, 1}, now_ns); }

  const NodeOptions options;
  raft::Log& log;
  HostedBook& book;
  raft::Consensus consensus;
  transport::DiskRuns runs;
  ReplicaState standing{book, log, consensus};
  Membership membership{};
  std::unique_ptr<transport::Transport> transport{};
  int64_t now_ns = 0;  // the time of the current event
};

}  // namespace casbook::replicate
