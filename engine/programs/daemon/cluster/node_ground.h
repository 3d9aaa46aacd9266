// What a node of a cluster begins with: its identity, its log, what memory has of its book.
#pragma once

#include "daemon/cluster/catch_up.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "raft/log.h"
#include "transport/udp_network.h"

namespace casbook::daemon {

struct Ground {
  journal::JournalState state;
  std::unique_ptr<HostedArena> arena;
  std::unique_ptr<raft::Log> log;
  journal::BookShape shape{};
  uint64_t applied = 0;
  bool needs_rebuild = false;
  bool is_quarantined = false;  // the arena; it stays as it is
  bool has_sound_copy = false;  // the last life has replaced the journal of a diverged book
};

// Begins a log in an empty directory, and founds the group on a restored one. Errors:
// foreign_journal: it is of another node or cluster; those of the log and of the arena.
Result<Ground> find_ground(const Config& config, journal::Storage& storage);

// The members that a log begins with.
raft::Configuration configuration_of(const ClusterConfig& cluster);

Result<std::unique_ptr<transport::UdpNetwork>> open_network(const ClusterConfig& cluster);

// Fetches a copy of another's journal for a new node, which is a life of its own. Nothing: the node
// needs none. Errors: those of join_cluster().
Result<std::optional<Left>> join_if_new(const Config& config, journal::Storage& storage,
                                        const transport::ClusterKeys& keys, const StopSignal& stop);

}  // namespace casbook::daemon
