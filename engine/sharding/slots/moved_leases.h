// Moves the leases that a LeaseStep granted, which are the gateway's keys, with their slot. Each
// keeps its value, its remaining time and any revocation, but gets a new token.
#pragma once

#include "slots/pinned_session.h"
#include "slots/slot_contents.h"

namespace casbook::sharding {

// Call it after the fence, since it reads only once. Fails with lease_held if a lock is shared.
Result<std::vector<book::MovedLease>> load_leases(PinnedSession& session,
                                                  const book::SlotSet& slots);
// Both fail with undone if `move` has ended. write_leases() fails with lease_held if a process in
// this group holds a lease of the same name.
Result<void> write_leases(PinnedSession& session, const book::Move& move,
                          const std::vector<book::MovedLease>& leases);
Result<void> release_leases(PinnedSession& session, const book::Move& move,
                            const book::SlotSet& slots);

}  // namespace casbook::sharding
