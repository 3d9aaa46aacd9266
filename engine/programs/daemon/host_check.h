// `casbook serve --check`: what one host can find wrong with its configuration, without its peers.
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns all that would keep the daemon from starting here: rights, limits, memory, the journal's
// directory and whose it is, key, addresses and ports. Leaves nothing behind and sends nothing.
// Beside a daemon that runs, the ports are not tried.
std::vector<Error> check_host(const Config& config);

// Refuses a limit on address space (ulimit -v) that the daemon could reach while it serves, with
// both sizes: a heap that cannot grow would end it. Errors: no_memory.
Result<void> check_address_space(const Config& config);

}  // namespace casbook::daemon
