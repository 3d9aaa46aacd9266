// Finds out when an account of a sharded deployment was in this book's group.
#pragma once

#include "book/accounts/slot_ownership.h"
#include "history/timeline.h"

namespace casbook::history {

// An account that has never moved has one ownership interval without an end. It fails as
// Timeline::read() does.
Result<book::OwnershipHistory> read_ownership(Timeline& timeline, Account account);

// Returns the interval that has the record. Errors: slot_moved; past_missing if a gap hides the
// interval.
Result<book::OwnershipInterval> find_ownership_interval(const book::OwnershipHistory& ownership,
                                                        uint64_t lsn);

}  // namespace casbook::history
