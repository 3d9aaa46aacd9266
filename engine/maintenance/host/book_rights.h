// Sets the owner, group and mode of a book's file. The configuration takes precedence, then the
// values in the journal if this process may set them, and then the process's own defaults.
#pragma once

#include "arena/arena.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Plans the configured book. Its hash seed is random. Errors: bad_argument.
Result<arena::CreateRequest> plan_book(const Config& config);

// Tests the directory, owner, group and mode on a temporary file. An error has the code of
// arena::create(), and names the configuration key, its value and what was expected.
Result<void> try_rights(const Config& config);

// Overrides the recorded permissions with the configured ones. Defaults replace any that this
// process may not set, as when another user recorded them. Errors: io_error without a descriptor.
Result<void> settle_rights(arena::CreateRequest& recorded, const arena::CreateRequest& configured);

// Applies the configured permissions to an existing book, and logs a warning if it cannot.
void update_rights(const Config& config, const arena::Mapping& mapping);

}  // namespace casbook::daemon
