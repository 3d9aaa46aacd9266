// The reads of a Book that involve the leader. They block.
#pragma once

#include <casbook/book.h>

#include "api/book_impl.h"

namespace casbook::api {

// Returns when this host has applied a position that a majority confirmed as the latest after the
// call began. Errors: wait_timeout; those of ForwardedCall::outcome() that say why it was not sent.
Result<Position> await_leaders_position(BookAccess::Impl& book, int64_t deadline_ns);

// As Book::lease_status(), by the leader's clock.
Result<LeaseStatus> ask_lease_status(BookAccess::Impl& book, std::string_view name, Position token);

// As Book::staleness(). It does not block.
std::optional<std::chrono::milliseconds> read_staleness(const Core& core);

// A host of a cluster may report something as missing only if its book is current.

// A writer in a cluster catches up with the leader, and has to repeat its search afterwards. Any
// other caller relies on Book::staleness(). Errors: not_leader.
Result<void> confirm_current(const Book& book, std::chrono::milliseconds timeout);

// Returns the error of a plain read. If it says that something is missing, and the host is stale,
// it becomes not_leader.
Error doubt_absence(const Book& book, const Error& error);

}  // namespace casbook::api
