// Founds a cluster on a journal that already has a book (replication/node/PROTOCOL.md, section 23).
//
//   the journal is                by                 voters
//   of a single host              cluster grow       this host; the others join
//   restored, and never served    serve              all: each has restored the same backup
//   what is left of a cluster     cluster recover    this host; the others join
//
// Founding appends an entry with the members, in a segment with a new founding digest. Nodes accept
// only peers with the same digest, which excludes all earlier disks. journal::install() adds the
// segment, state and configuration, so a crash leaves the journal either unchanged or founded.
#pragma once

#include "journal/format.h"
#include "journal/state_file.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

struct ClusterBootstrap {
  journal::JournalState state;
  journal::JournalEnd end;   // all up to here is synced
  journal::BookShape shape;  // with the new founding digest
  raft::ServerRole role_of_others = raft::ServerRole::joining;

  // Hosts that restored the same backup have the same mark, but may have promised different terms.
  uint64_t entry_term() const {
    return shape.is_restored() ? shape.restored_term : state.reserved_term;
  }
};
// Founds the cluster of `cluster.nodes`. The caller must hold the journal's lock and not write to
// it. Errors: bad_argument for invalid members, book_full if no term is left, storage errors.
Result<void> bootstrap_cluster(journal::Storage& storage, const ClusterConfig& cluster,
                               const ClusterBootstrap& founding);
// Fails with bad_argument if a host with a restored journal is configured to join. Two such hosts
// could form the majority of a second cluster, and accept payments alongside the first.
Result<void> expect_founder_on_backup(const ClusterConfig& cluster,
                                      const journal::Storage& storage);
// Founds a cluster on a journal that `casbook restore` made. Hosts with the same backup and the
// same members compute the same entry and digest.
Result<void> found_on_backup(journal::Storage& storage, const Config& config,
                             const journal::JournalState& state);

// Returns a new digest for a cluster that is recovered from the one with the digest `former`.
uint64_t make_successor_digest(uint64_t former);
bool is_successor_digest(uint64_t digest, uint64_t former);
// Marks the journal as superseded by a recovered cluster, and returns the error to exit with.
Error mark_superseded(journal::Storage& storage);
Result<void> expect_not_superseded(const journal::Storage& storage);

}  // namespace casbook::daemon
