// Raises troubles for the TLS certificates, authorities and revocation lists of this host's
// gateways.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/metrics/gateway_status.h"

namespace casbook::daemon {

// Returns the seconds until a gateway's certificate expires, which are negative once it has.
// Returns nothing for a gateway without TLS.
std::optional<int64_t> count_certificate_seconds_left(const GatewayStatus& gateway);

// Not thread-safe.
class CertificateWatch {
 public:
  // `gateways` are all that run now.
  void look(const std::vector<GatewayStatus>& gateways);

 private:
  std::set<std::string> known_names_;
};

}  // namespace casbook::daemon
