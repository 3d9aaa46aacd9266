// The gateway as a process.
#pragma once

#include "gateway/protocol/config.h"

namespace casbook::gateway {

// Serves until SIGTERM or SIGINT, and reloads users and certificates on SIGHUP. It fails only at
// startup, if it cannot attach the book, read its files, or listen.
Result<void> serve(GatewayConfig config);

}  // namespace casbook::gateway
