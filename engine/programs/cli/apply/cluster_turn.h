// The lock of lock_messages() covers one host. Where other hosts can pay, an `apply` of a pain.001
// also takes its turn in the whole cluster.
#pragma once

#include <casbook/book.h>
#include <casbook/lease_handle.h>

namespace casbook::cli {

// Returns whether this host forwards, or a run through a gateway has the turn.
bool needs_cluster_turn(const Book& observed);
// Waits for the turn.
Result<LeaseHandle> take_cluster_turn(const std::string& name, const std::string& directory);

}  // namespace casbook::cli
