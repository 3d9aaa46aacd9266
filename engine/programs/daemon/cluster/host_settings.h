// The keys of a host's own file that may differ within a group, and should not. Hosts tell each
// other their values in the handshake.
#pragma once

#include <string>

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns the text for transport::HelloFrame: that of describe_settings(), and this host's values.
std::string add_host_settings(std::string text, const Config& config);
// Returns "cluster.heartbeat is 50ms there and 30ms here, ..."; empty: nothing differs.
std::string compare_host_settings(const Config& config, const std::string& theirs);

}  // namespace casbook::daemon
