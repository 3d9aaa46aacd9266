// Which positions this log holds. A term ends where the next one begins; what an ended term had
// claimed beyond that was undone: a recovery from disk, or another leader, began its own there.
#pragma once

#include "commit/store.h"

namespace casbook::log {

enum class Standing {
  held,     // this log has it, or will have it if it is not there yet
  undone,   // this log has another commit there, or never had that term
  unknown,  // of a term that ended more than 64 terms ago
};

// Returns whether this is the file of a deposed leader, and the cluster has dropped the position.
bool is_in_dropped_tail(const commit::Store& store, Position position);
Standing standing_of(const commit::Store& store, Position position);
// Judges a position that was durable in `incarnation` when it was stored. The result is never
// `unknown`, unless the incarnation is 0, which means that it was not stored.
// Precondition: the log reaches the position's LSN; before that its incarnation may be missing.
Standing standing_of(const commit::Store& store, uint64_t incarnation, Position position);

}  // namespace casbook::log
