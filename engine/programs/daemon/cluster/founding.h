// Founding a group on a journal that has a book already (replication/node/PROTOCOL.md, section 23).
//
//   the journal is                by                 voters
//   of a host alone               cluster grow       this host; the others join
//   restored, and never served    serve              all: each has restored the same backup
//   what is left of a group       cluster recover    this host; the others join
//
// A founding appends one entry with the members, in a segment with a new founding digest. Nodes
// accept only peers of their own digest, so no disk from before takes part. Segment, state and
// configuration come in by journal::install(): a crash leaves the journal as it was, or founded.
#pragma once

#include "journal/format.h"
#include "journal/state_file.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

struct Founding {
  journal::JournalState state;
  journal::JournalEnd end;   // all up to here is synced
  journal::BookShape shape;  // with the new founding digest
  raft::ServerRole role_of_others = raft::ServerRole::joining;

  // Hosts that restored the same backup have the same mark, but may have promised different terms.
  uint64_t entry_term() const {
    return shape.is_restored() ? shape.restored_term : state.reserved_term;
  }
};
// Founds the group of `cluster.nodes`. The caller holds the journal's lock, and writes nothing
// else. Errors: bad_argument (the members), book_full (terms), those of the storage.
Result<void> found_group(journal::Storage& storage, const ClusterConfig& cluster,
                         const Founding& founding);
// Refuses a restored journal on a host that is to join: two such hosts would be a majority of a
// second group, and pay beside the first. Errors: bad_argument.
Result<void> expect_founder_on_backup(const ClusterConfig& cluster,
                                      const journal::Storage& storage);
// Founds on a journal that `casbook restore` made. Hosts with the same backup and the same members
// come to the same entry and digest.
Result<void> found_on_backup(journal::Storage& storage, const Config& config,
                             const journal::JournalState& state);

// Returns a new digest for a group that is recovered from the one of `former`.
uint64_t make_successor_digest(uint64_t former);
bool is_successor_digest(uint64_t digest, uint64_t former);
// Marks the journal of a node that has heard its group's successor, and returns why it ends.
Error mark_superseded(journal::Storage& storage);
Result<void> expect_not_superseded(const journal::Storage& storage);

}  // namespace casbook::daemon
