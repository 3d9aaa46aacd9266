// The address at which a node listens for UDP and TCP, and which members it can reach from there.
// No name is looked up for either.
#pragma once

#include "maintenance/host/config.h"
#include "transport/member_address.h"

namespace casbook::daemon {

// Returns cluster.bind, or else the node's address in cluster.nodes. For a name it returns the
// wildcard: the name may not resolve yet, may move, or may resolve to a loopback address on its own
// host. Precondition: cluster.nodes is valid and has the node. Errors: bad_argument for a malformed
// cluster.bind, which check_config() has ruled out in a checked configuration.
Result<transport::SocketAddress> find_bind_address(const ClusterConfig& cluster);

// Returns why this node cannot send to `peer`, and which key to change. Returns an empty text if it
// can. Precondition: find_bind_address() succeeds.
std::string explain_unreachable(const ClusterConfig& cluster, const transport::SocketAddress& peer);

}  // namespace casbook::daemon
