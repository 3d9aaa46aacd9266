// The gateway's part of `casbook serve --check`.
#pragma once

#include "gateway/protocol/config.h"

namespace casbook::gateway {

// Returns the first problem that would keep this gateway from starting, apart from a missing book.
// It reads the users and the TLS files, and tries the addresses unless the book has a gateway.
Result<void> check_start(const GatewayConfig& config);

}  // namespace casbook::gateway
