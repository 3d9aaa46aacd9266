// Who may open the book: owner, group and mode of its file, as the configuration has them. What it
// leaves out is as the journal recorded it, where this process may give that; else its own.
#pragma once

#include "arena/arena.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns what the configured book is made from. `hash_seed`: none for a random one. Errors:
// bad_argument.
Result<arena::CreateRequest> plan_book(const Config& config,
                                       std::optional<uint64_t> hash_seed = std::nullopt);

// Tries directory, owner, group and mode with a file that is removed again, before anything is
// written elsewhere. The error names the key, its value and what was expected; its code is that of
// arena::create().
Result<void> try_rights(const Config& config);

// Replaces what the journal recorded by what the configuration has, and by the defaults what this
// process may not give: it was recorded by another user, or by a release that did not try before.
// Errors: io_error: there is no descriptor to try it with.
Result<void> settle_rights(arena::CreateRequest& recorded, const arena::CreateRequest& configured);

// Gives a book that is in memory what the configuration has. A file of another user stays as it is,
// and that is told.
void update_rights(const Config& config, const arena::Mapping& mapping);

}  // namespace casbook::daemon
