// Replaces the IPv4 sockets of the C library by a network inside this process, on which a port
// names a host. It delivers at once, and loses a few datagrams. network.h adds the faults of
// clients' connections, and tests/sim has the other faults of datagrams.
#pragma once

#include <sys/socket.h>

namespace casbook::machine {

// Called for each descriptor that is closed and may be a socket.
void forget_socket(int fd);
// Does what connect() does without a Network.
int connect_directly(int fd, const sockaddr* address, socklen_t bytes);

}  // namespace casbook::machine
