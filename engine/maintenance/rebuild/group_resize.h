// Resizes a cluster's book by an order in its log (replication/node/PROTOCOL.md, section 22).
//
// - The command asks its host's daemon, and watches the book for the outcome.
// - The leader tries the copy, seals the term, tries it again, logs the order and hands over.
// - Each host copies the cells, writes a checkpoint, and rebuilds its arena from that.
//
// All functions block for as long as a copy of the book takes.
#pragma once

#include "journal/resize_order.h"
#include "maintenance/host/config.h"
#include "maintenance/rebuild/next_file.h"
#include "raft/entry.h"

namespace casbook::daemon {

// Copies the book into a temporary file, and returns the order that reproduces the copy. If the
// book is sealed, its contents then fit on every host. Fails like resize().
Result<journal::ResizeOrder> try_resize(const Config& config, const commit::Store& old,
                                        const NewLimits& limits);

// Deletes the damaged checkpoints that are newer than `position`, up to which the book was rebuilt
// without them. Only the two newest are kept, so they would displace the checkpoint of an order
// that is carried out again. Precondition: the journal has the records after `position`.
Result<void> remove_damaged_checkpoints_after(journal::Storage& storage, Position position);

// Executes the order in `entry`, up to writing a checkpoint at its position. `old` must end just
// before the order. `request` must have the journal's ID, and the founding digest in its shape.
Result<void> checkpoint_resized_book(const Config& config, const std::shared_ptr<api::Core>& old,
                                     const raft::LogEntry& entry, journal::Storage& storage,
                                     journal::CheckpointRequest request);

// Registers the subscribers of `old` at the first record of `next`. The order cannot wait for them,
// so an event reports each one that misses records.
void move_subscribers(const commit::Store& old, const commit::Store& next);

}  // namespace casbook::daemon
