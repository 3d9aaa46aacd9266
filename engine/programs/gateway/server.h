// The gateway as a process.
#pragma once

#include "gateway/protocol/config.h"

namespace casbook::gateway {

// Serves until SIGTERM or SIGINT; SIGHUP has users and certificates read again. Errors, all before
// the first client: those of Book::attach(), of the files, and of listening.
Result<void> serve(GatewayConfig config);

}  // namespace casbook::gateway
