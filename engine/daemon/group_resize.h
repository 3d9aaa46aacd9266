// Resizing the book of a group, by an order in its log (../replicate/PROTOCOL.md, section 22).
//
//   the command  asks the daemon of its host, and watches the book for the outcome
//   the leader   tries the copy --> SEAL --> tries it again --> logs the order --> hands over
//   each host    applies the order: copies the cells --> checkpoint --> rebuilds its arena from
//   that
//
// All functions block for as long as a copy of the book takes.
#pragma once

#include "daemon/config.h"
#include "daemon/control_socket.h"
#include "daemon/next_file.h"
#include "journal/resize_order.h"
#include "raft/entry.h"

namespace casbook::daemon {

// An order cannot be taken back, and a daemon needs sessions and a ring of its own to lead.
constexpr uint64_t kGroupSessionsMin = 4, kGroupRecordsMin = 1024;

// Returns when this host has the new file and the next term is open. Errors: not_served;
// not_leader: another host leads, or the order was undone; outcome_unknown; the leader's refusal.
Result<void> ask_group_to_resize(const std::string& directory, const std::string& book,
                                 const NewLimits& limits);
// Reads the request that ask_group_to_resize() sends. Errors: bad_argument.
Result<NewLimits> read_new_limits(const Json& request);

// Copies the book into a file that is thrown away, and returns the order that makes the same. If
// the book is sealed, that order fits on every host. Errors: those of resize().
Result<journal::ResizeOrder> try_resize(const Config& config, const commit::Store& old,
                                        const NewLimits& limits);

// Carries out the order in `entry` as far as the checkpoint at its position. `old` ends right
// before it. `request`: with the journal's id, and the founding digest in its shape.
Result<void> checkpoint_resized_book(const Config& config, const commit::Store& old,
                                     const raft::LogEntry& entry, journal::Storage& storage,
                                     journal::CheckpointRequest request);

// Registers the subscribers of `old` in `next`, at its first record. The order cannot wait for
// them: an event names each one that misses records.
void move_subscribers(const commit::Store& old, const commit::Store& next);

}  // namespace casbook::daemon
