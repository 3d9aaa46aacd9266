// How the daemon of a single host tells the processes of a book that it resizes the book.
//
// ReplicationLines::resize_until_ns of a file is one of:
//   0, 1    no resize is announced.
//   a time  a resize is announced. Until then (CLOCK_MONOTONIC), callers wait for it
//
// The daemon announces a resize in the old file before it seals the term, and in the new file
// before that gets the name. It ends the announcement in the file that it serves afterwards. A
// retired file keeps it for good, which permits its sessions to follow the book. After a daemon's
// death the announcement runs out by itself.
//
// The word is accessed with relaxed order. Whatever a stale value makes a caller do, the gate
// decides what is committed, so the worst result is a refusal that can be retried.
#pragma once

#include <chrono>

#include "api/core.h"

namespace casbook::api {

// How long callers wait for one resize before they are refused.
constexpr std::chrono::milliseconds kResizeWaitMax{10'000};

void announce_resize(const commit::Store& store);
// Ends the announcement of a resize.
void announce_service(const commit::Store& store);

// Returns whether a resize is announced and callers should still wait for it.
bool is_being_resized(const Core& core);
// Returns whether a living daemon will enlarge a full table of accounts. Costs system calls.
bool can_accounts_grow(const Core& core);
// Sleeps between two looks at a book that is being resized.
void nap_for_resize();

// Returns whether `next` has everything that was committed in the retired file `old`, so that the
// handles of accounts and ledgers mean the same in both.
bool is_continuation(const Core& old, const Core& next);

}  // namespace casbook::api
