// From one host to a group, in the same arena and the same journal.
//
//   the command   has checkpoints taken --> asks the daemon --> waits until the other hosts vote
//   the daemon    checks --> seals its term --> journals the rest --> founds (founding.h)
//                 --> its next life is a node's, the only voter
//
// Sessions stay open. From the seal to the node's OPEN they answer not_leader, as in an election.
// Crash windows: G1 sealed, not founded: the book is a single host's still, with all that its ring
// holds. G2 founded: the journal has every record, and the next start is a node's.
#pragma once

#include "daemon/runtime/control_socket.h"
#include "maintenance/rebuild/opening.h"

namespace casbook::daemon {

// Grows the book of that configuration file. Returns the answer to a member command once all nodes
// vote; null where no daemon runs: then the next start is the node's. May be repeated. Errors:
// those of expect_able_to_grow(); wait_timeout: the book is a group's, and a host has not joined.
Result<Json> grow(const std::string& config_file, std::chrono::milliseconds timeout);

// Refuses, while nothing is changed, what would end the node at its start.
Result<void> expect_able_to_grow(const Config& next, const journal::Storage& storage,
                                 const ServedArena& arena);
// Seals the term so that sessions answer not_leader.
void seal_for_growth(const ServedArena& arena);
// Journals what the sealed book has, and founds. No thread drives the appender any more.
Result<void> found_on_own_book(journal::Storage& storage, const ClusterConfig& cluster,
                               Opened& opened);

}  // namespace casbook::daemon
