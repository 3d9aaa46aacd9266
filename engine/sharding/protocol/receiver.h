// The target's side of a move. Each step may come twice, or after its move is over.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

// Errors: slot_moving: this book is in another move; undone: that one is over; those of
// SlotStore::write(); not_admitted: the source, which has that `admission`, has been replaced.
Result<void> take_move_step(PinnedSession& session, const MoveStep& step, uint32_t admission);

}  // namespace casbook::sharding
