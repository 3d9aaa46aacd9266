// The leases that move with a slot: those granted by a step, which the gateway's clients know as
// keys. One arrives with its value, the time that it had left and any revocation, and gets a new
// token.
#pragma once

#include "slots/seat.h"
#include "slots/slot_cargo.h"

namespace casbook::cluster {

// Behind the fence only: it does not look twice.
std::vector<book::CarriedLease> load_leases(Seat& seat, const book::SlotSet& slots);
// Errors of both: undone: `move` is over. Of the first: lease_held: a process here holds that name.
Result<void> unload_leases(Seat& seat, const book::Move& move,
                           const std::vector<book::CarriedLease>& leases);
Result<void> release_leases(Seat& seat, const book::Move& move, const book::SlotSet& slots);

}  // namespace casbook::cluster
