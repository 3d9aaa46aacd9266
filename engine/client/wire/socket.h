// Sockets that do not block.
#pragma once

#include "arena/os_file.h"
#include "client/wire/gateway_url.h"

namespace casbook::client {

using SocketAddress = std::vector<char>;  // the bytes of a sockaddr

Error socket_failure(int error_number);
// Without `may_block`, it fails for a host that is not a numeric address or a path.
Result<std::vector<SocketAddress>> resolve_address(const GatewayAddress& address, bool may_block);
// Call check_connected() when the socket has become writable.
Result<arena::OsFile> start_connecting(const SocketAddress& address);
Result<void> check_connected(const arena::OsFile& socket);

}  // namespace casbook::client
