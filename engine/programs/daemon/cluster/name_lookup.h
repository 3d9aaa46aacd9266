// Finds the IP addresses of a member. The system's resolver can block for many seconds and cannot
// be cancelled, so each lookup has a detached thread. A slow name thus delays neither the other
// names nor the daemon's stop. All functions are thread-safe.
#pragma once

#include <future>
#include <vector>

#include "transport/member_address.h"

namespace casbook::daemon {

// At least one address, those of IPv4 first. Errors: io_error if the name has no address;
// wait_timeout if the resolver could not tell, so that the host may well exist.
using FoundAddresses = Result<std::vector<transport::SocketAddress>>;

// Returns at once. The future may be dropped before it is ready. An IP address needs no thread.
std::future<FoundAddresses> begin_lookup(const transport::MemberAddress& address);

// Returns what the last successful lookup of this process found, or nothing. With it a daemon keeps
// its peers while the name service is down, also when it reopens its node.
std::vector<transport::SocketAddress> recall_addresses(const transport::MemberAddress& address);

}  // namespace casbook::daemon
