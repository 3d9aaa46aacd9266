// A book keeps the limits that it was created with. A configuration that says others changes
// nothing, which has to be said: it was changed for a reason.
#pragma once

#include "arena/arena.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// An event for each limit below `arena` that was configured, is not the default, and is not the
// book's.
void tell_kept_limits(const Config& config, const arena::Mapping& book);

}  // namespace casbook::daemon
