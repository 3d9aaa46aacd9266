// Sends CASBOOK.GROUP to the gateways of other groups, as an ordinary client. It finds each leader
// by following redirects and trying the hosts in turn. Calls block, and are not thread-safe.
#pragma once

#include "client/wire/resp.h"
#include "gateway/protocol/channel.h"
#include "protocol/messages.h"

namespace casbook::gateway {

struct PeerAccess {
  std::string user, password;
  TlsContext tls;
  bool trusts_network = false;
};
// Reads the files that the configuration names.
Result<PeerAccess> load_peer_access(const GatewayConfig& config);

class PeerLink final : public sharding::Link {
 public:
  // `hosts_of` returns GroupHosts::hosts.
  PeerLink(PeerAccess access, std::function<std::string(uint32_t)> hosts_of)
      : access_(std::move(access)), hosts_of_(std::move(hosts_of)) {}

  // Closes the connections, so that the next ones use these certificates and this password.
  void renew(PeerAccess access);

  // Returns the gateway that was asked last, or is to be asked next: the leader's, if it answered.
  std::optional<Endpoint> endpoint_of(uint32_t group) { return peers_[group].endpoint; }

 private:
  using Deadline = std::chrono::steady_clock::time_point;
  struct PeerConnection {
    std::optional<Endpoint> endpoint;
    std::optional<Channel> channel;
    size_t turn = 0;
    std::string hosts;  // for which the endpoint was chosen; empty if it is to be chosen again
  };

  Result<std::string> exchange(uint32_t group, const std::string& request,
                               std::chrono::milliseconds timeout) override;
  void exchange_all(uint32_t group, std::span<const std::string> requests,
                    std::chrono::milliseconds timeout, const TakeReply& take) override;
  void prefer_another_host(uint32_t group) override { peers_[group].hosts.clear(); }
  Result<client::RespValue> try_exchange(PeerConnection& peer, const std::string& request,
                                         Deadline deadline);
  void take_next_host(uint32_t group, PeerConnection& peer);

  PeerAccess access_;
  const std::function<std::string(uint32_t)> hosts_of_;
  std::map<uint32_t, PeerConnection> peers_;
};

}  // namespace casbook::gateway
