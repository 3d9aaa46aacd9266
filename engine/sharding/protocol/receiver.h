// The target's side of a slot move. Each step may arrive twice, or after its move has ended.
#pragma once

#include "protocol/messages.h"
#include "slots/pinned_session.h"

namespace casbook::sharding {

// Fails with slot_moving if this book is in another move, undone if the step's move has ended,
// not_admitted if the source with that `admission` was replaced, or an error of SlotStore::write().
Result<void> take_move_step(PinnedSession& session, const MoveStep& step, uint32_t admission);

}  // namespace casbook::sharding
