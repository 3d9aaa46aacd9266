// Connections to other gateways, for threads that may wait.
#pragma once

#include <poll.h>

#include <chrono>

#include "client/wire/socket.h"

namespace casbook::gateway {

// Returns false if none of the events has occurred by the deadline.
inline bool await_socket(int fd, int events, std::chrono::steady_clock::time_point deadline) {
  for (;;) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    pollfd awaited{fd, static_cast<short>(events), 0};
    if (poll(&awaited, 1, static_cast<int>(std::min<int64_t>(left.count(), 60'000))) > 0)
      return true;
  }
}

// Returns a TCP socket that does not block.
inline Result<arena::OsFile> connect_to_host(const client::GatewayAddress& host,
                                             std::chrono::milliseconds timeout) {
  const auto addresses = client::resolve_address(host, true);
  if (!addresses) return addresses.error();
  Result<void> connected = Code::io_error;
  for (const client::SocketAddress& address : *addresses) {
    const auto time = &address == &addresses->back() ? timeout : timeout / 2;
    auto socket = client::start_connecting(address);
    if (!socket)
      connected = socket.error();
    else if (!await_socket(socket->fd(), POLLOUT, std::chrono::steady_clock::now() + time))
      connected = client::socket_failure(ETIMEDOUT);
    else
      connected = client::check_connected(*socket);
    if (connected) return socket;
  }
  return connected.error();
}

}  // namespace casbook::gateway
