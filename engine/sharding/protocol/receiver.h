// The target's side of a move. Each step may come twice, or after its move is over.
#pragma once

#include "protocol/messages.h"
#include "slots/seat.h"

namespace casbook::cluster {

// Errors: slot_moving: this book is in another move; undone: that one is over; those of
// SlotStore::unload(); not_admitted: the source, which has that `admission`, has been replaced.
Result<void> take_move_step(Seat& seat, const MoveStep& step, uint32_t admission);

}  // namespace casbook::cluster
