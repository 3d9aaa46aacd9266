// Moves the leases that a LeaseStep granted, which are the gateway's keys, with their slot. Each
// keeps its value, its remaining time and any revocation, but gets a new token.
//
// Any other lease keeps its slot from moving while it is held, because its holder knows it by a
// token of this book. A shared lease is always of that kind.
#pragma once

#include "slots/pinned_session.h"
#include "slots/slot_contents.h"

namespace casbook::sharding {

// Returns lease_held for each of these slots that a held lease keeps from moving. Evicts the lapsed
// holders of such leases, whose tokens would otherwise pay beside a holder in the target group.
Result<std::map<uint32_t, Error>> sweep_unmovable_leases(PinnedSession& session,
                                                         const SlotSet& slots);

// Call it after the fence, since it reads only once. Fails with lease_held if a lease cannot move.
Result<std::vector<MovedLease>> load_leases(PinnedSession& session, const SlotSet& slots);
// Both fail with undone if `move` has ended. write_leases() fails with lease_held if a process in
// this group holds a lease of the same name.
Result<void> write_leases(PinnedSession& session, const book::Move& move,
                          const std::vector<MovedLease>& leases);
Result<void> release_leases(PinnedSession& session, const book::Move& move, const SlotSet& slots);

}  // namespace casbook::sharding
