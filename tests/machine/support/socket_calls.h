// Replaces the IPv4 sockets of the C library by a network inside this process, on which a port
// names a host. It delivers at once, and loses a few datagrams. tests/sim has the other faults of a
// network.
#pragma once

namespace casbook::machine {

// Called for each descriptor that is closed and may be a socket.
void forget_socket(int fd);

}  // namespace casbook::machine
