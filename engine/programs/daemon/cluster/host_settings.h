// The configuration keys that should be equal across a cluster, although a difference is tolerated.
// Hosts exchange their values in the handshake.
#pragma once

#include <string>

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Appends this host's values to the result of describe_settings(), for transport::HelloFrame.
std::string add_host_settings(std::string text, const Config& config);
// Returns a text such as "cluster.heartbeat is 50ms there and 30ms here", or "" if all are equal.
std::string compare_host_settings(const Config& config, const std::string& theirs);

}  // namespace casbook::daemon
