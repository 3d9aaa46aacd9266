// The gateway's command for each request of the client.
#pragma once

#include "client/calls/resolution.h"
#include "client/calls/validation.h"
#include "client/wire/book_identity.h"

namespace casbook::client {

// `scale` is for a changed account. If the facts lack a ledger, it fails and sets `missing_ledger`.
Result<GatewayRequest> write_request(const Request& request, const BookFacts& facts, uint32_t scale,
                                     std::string& missing_ledger);
GatewayRequest write_ending_command(const FloorKey& key);

}  // namespace casbook::client
