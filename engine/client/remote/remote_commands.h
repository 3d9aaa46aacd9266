// The gateway's command for each request of the client.
#pragma once

#include "client/remote/remote_book.h"

namespace casbook::client {

// Returns the account that the request changes, or null.
const std::string* find_changed_account(const AnyRequest& request);
GatewayRequest write_account_command(const char* verb, const std::string& account);
// `scale` is for a changed account. Errors: bad_argument; those of RemoteLine::find_scale().
Result<GatewayRequest> write_errand(const Errand& errand, RemoteLine& line, uint32_t scale);

}  // namespace casbook::client
