// Turns a single host into a cluster, keeping its arena and its journal.
//
// The command requests checkpoints, asks the daemon, and waits until the other hosts are voters.
// The daemon seals its term, journals the remaining records, and founds the cluster (founding.h).
// It then reopens the book as a node that is the only voter.
//
// Sessions stay open, and get not_leader from the seal until the node's OPEN. Crash windows:
// - G1 Sealed but not founded: the book still belongs to a single host, and its ring is intact.
// - G2 Founded: the journal has every record, and the daemon next starts as a node.
#pragma once

#include "daemon/runtime/control_socket.h"
#include "maintenance/rebuild/opening.h"

namespace casbook::daemon {

// Converts the configured book, and is safe to repeat. Returns the daemon's answer once all nodes
// are voters, or null if no daemon is running. Fails like expect_able_to_grow(), or with
// wait_timeout if the cluster was founded but a host has not joined yet.
Result<Json> grow(const std::string& config_file, std::chrono::milliseconds timeout);

// Checks that this host could start as a cluster node with the new configuration. Changes nothing.
Result<void> expect_able_to_grow(const Config& next, const journal::Storage& storage,
                                 const ServedArena& arena);
// Seals the term so that sessions answer not_leader.
void seal_for_growth(const ServedArena& arena);
// Journals the rest of the sealed book and founds the cluster. The appender must be idle.
Result<void> found_on_own_book(journal::Storage& storage, const ClusterConfig& cluster,
                               Opened& opened);

}  // namespace casbook::daemon
