// Counts what a user has in the book, by the tag that book::tag_of_user() gives it.
//
// Both functions read a whole table, one cell at a time, and write nothing.
#pragma once

#include "api/core.h"

namespace casbook::gateway {

// Expired locks are not counted. Their parts outlast them, so the result is at least the number of
// keys that could fill all the user's leases. Precondition of both: the tag is not 0.
uint64_t count_held_locks(const api::Core& core, uint32_t user_tag);
// Holds that are due are not counted.
uint64_t count_open_holds(const api::Core& core, uint32_t user_tag);

}  // namespace casbook::gateway
