// Resizing the book of a group, by an order in its log (replication/node/PROTOCOL.md, section 22).
//
//   the command  asks the daemon of its host, and watches the book for the outcome
//   the leader   tries the copy --> SEAL --> tries it again --> logs the order --> hands over
//   each host    applies the order: copies the cells --> checkpoint --> rebuilds its arena from
//   that
//
// All functions block for as long as a copy of the book takes.
#pragma once

#include "journal/resize_order.h"
#include "maintenance/host/config.h"
#include "maintenance/rebuild/next_file.h"
#include "raft/entry.h"

namespace casbook::daemon {

// Copies the book into a file that is thrown away, and returns the order that makes the same. If
// the book is sealed, that order fits on every host. Errors: those of resize().
Result<journal::ResizeOrder> try_resize(const Config& config, const commit::Store& old,
                                        const NewLimits& limits);

// Deletes the damaged checkpoints that are newer than `position`, up to which the book was rebuilt
// without them. Only the two newest are kept, so they would displace the checkpoint of an order
// that is carried out again. Precondition: the journal has the records after `position`.
Result<void> remove_damaged_checkpoints_after(journal::Storage& storage, Position position);

// Carries out the order in `entry` as far as the checkpoint at its position. `old` ends right
// before it. `request`: with the journal's id, and the founding digest in its shape.
Result<void> checkpoint_resized_book(const Config& config, const commit::Store& old,
                                     const raft::LogEntry& entry, journal::Storage& storage,
                                     journal::CheckpointRequest request);

// Registers the subscribers of `old` in `next`, at its first record. The order cannot wait for
// them: an event names each one that misses records.
void move_subscribers(const commit::Store& old, const commit::Store& next);

}  // namespace casbook::daemon
