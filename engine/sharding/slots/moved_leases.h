// The leases that move with a slot: those granted by a step, which the gateway's clients know as
// keys. One arrives with its value, the time that it had left and any revocation, and gets a new
// token.
#pragma once

#include "slots/pinned_session.h"
#include "slots/slot_contents.h"

namespace casbook::sharding {

// Behind the fence only: it does not look twice. Errors: lease_held: a lock there is shared.
Result<std::vector<book::MovedLease>> load_leases(PinnedSession& session,
                                                  const book::SlotSet& slots);
// Errors of both: undone: `move` is over. Of the first: lease_held: a process here holds that name.
Result<void> write_leases(PinnedSession& session, const book::Move& move,
                          const std::vector<book::MovedLease>& leases);
Result<void> release_leases(PinnedSession& session, const book::Move& move,
                            const book::SlotSet& slots);

}  // namespace casbook::sharding
