#include "gateway/start_check.h"

#include "daemon/metrics/gateway_status.h"
#include "gateway/access.h"
#include "gateway/peers/peer_link.h"
#include "gateway/protocol/channel.h"
#include "support/listen_address.h"

namespace casbook::gateway {

Result<void> check_start(const GatewayConfig& config) {
  if (const auto tls = load_tls(config.tls); !tls) return tls.error();
  if (const auto peer_access = load_peer_access(config); !peer_access) return peer_access.error();
  if (!config.has_users_in_book()) {
    const auto users = read_users(config);
    if (!users) return users.error();
    if (auto safe = check_exposure(config, *users); !safe) return safe;
  }
  if (!daemon::read_gateway_statuses(config.directory, config.book).empty()) return {};
  for (const std::string& address : config.listen)
    if (const auto socket = daemon::listen_at(address); !socket) return socket.error();
  return {};
}

}  // namespace casbook::gateway
