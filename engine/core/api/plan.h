// From the limits that a caller gives to the regions and tables of an arena.
#pragma once

#include <casbook/book.h>

#include "arena/arena.h"

namespace casbook::api {

// The arena gets a random hash seed. Errors: bad_argument, naming the limit and its range.
Result<arena::CreateRequest> plan_arena(std::string_view name, const CreateOptions& options);
// Gives the tables of a planned arena the addresses to grow in place.
void reserve_for_growth(arena::CreateRequest& request);

// Returns the `records` for which plan_arena() gives that ring. Rounding never enlarges it.
uint64_t find_planned_records(const arena::Geometry& geometry);

}  // namespace casbook::api
