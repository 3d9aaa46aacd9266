// Decides whether a journal still has all that this host has acknowledged.
//
//   the journal is                              then
//   the witness's, and has reached as far       it is served
//   the witness's, and behind it                it is refused, unless cut-tail has cut it since
//   another one, without segments               it is served: a restore made it, or the host joins
//   another one, with segments                  it is refused, as a disk from before a restore
//
// A node that is behind its witness starts, but does not vote until it has caught up
// (daemon/cluster/node_witness.h).
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Changes nothing. Errors: damaged, foreign_journal, no_permission if the witness cannot be
// written, and those of the disk. Precondition: no daemon writes the journal.
Result<void> check_against_witness(const Config& config);

// Runs that check, and lets the witness accept a journal that replaces the one that it knows.
// Precondition: the caller holds the journal's lock.
Result<void> admit_journal(const Config& config);

}  // namespace casbook::daemon
