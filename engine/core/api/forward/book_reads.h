// The reads of a Book that involve the leader. They block.
#pragma once

#include "api/book_impl.h"

namespace casbook::api {

// Returns when this host has applied a position that a majority confirmed as the latest after the
// call began. Errors: wait_timeout; those of ForwardedCall::outcome() that say why it was not sent.
Result<Position> await_leaders_position(BookAccess::Impl& book, int64_t deadline_ns);

// As Book::lease_status(), by the leader's clock.
Result<LeaseStatus> ask_lease_status(BookAccess::Impl& book, std::string_view name, Position token);

// As Book::staleness(). It does not block.
std::optional<std::chrono::milliseconds> read_staleness(const Core& core);

}  // namespace casbook::api
