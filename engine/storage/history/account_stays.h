// Finds out when an account of a sharded deployment was in this book's group.
#pragma once

#include "book/accounts/stays.h"
#include "history/timeline.h"

namespace casbook::past {

// An account that has never moved has one stay without an end. It fails as Timeline::read() does.
Result<book::Stays> list_stays(Timeline& timeline, Account account);

// Returns the stay that has the record. Errors: slot_moved; past_missing if a gap hides the stay.
Result<book::Stay> find_stay(const book::Stays& stays, uint64_t lsn);

}  // namespace casbook::past
