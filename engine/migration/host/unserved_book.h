// Converts a book that has no journal. Its arena is all that it has, so the new file gets the
// payment IDs and the records of the ring too. That file takes the name in one step.
#pragma once

#include <span>

#include "migration/book/former_arena.h"

namespace casbook::migration {

// An error or a crash leaves the former file as it was. See conversion.h for the errors.
Result<void> convert_unserved_book(const FormerArena& arena, std::span<const std::string> renames);

}  // namespace casbook::migration
