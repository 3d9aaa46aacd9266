// Warns that editing a limit in the configuration does not change an existing book.
#pragma once

#include "arena/arena.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Logs each configured `arena` limit that differs from both its default and the book's value.
void tell_kept_limits(const Config& config, const arena::Mapping& book);

}  // namespace casbook::daemon
