// Implements `casbook serve --check`, which checks a host's configuration without its peers.
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns each problem that would keep the daemon from starting: permissions, limits, memory, the
// journal's directory and ownership, the key, addresses and ports. It leaves no files and sends
// nothing. The ports are not checked while a daemon is running.
std::vector<Error> check_host(const Config& config);

// Fails with no_memory if the daemon could reach the limit on address space (ulimit -v), because a
// failed allocation would then terminate it. The error has the needed size and the limit.
Result<void> check_address_space(const Config& config);

// Fails with io_error if the limit on file size (ulimit -f) is below the book's file or a segment.
Result<void> check_file_size(const Config& config);

}  // namespace casbook::daemon
