#include "maintenance/host/bind_address.h"

#include <cerrno>

#include "base/assert.h"

namespace casbook::daemon {

using transport::SocketAddress;

Result<SocketAddress> find_bind_address(const ClusterConfig& cluster) {
  const raft::Configuration members{cluster.nodes};
  const raft::Server* const self = members.find(cluster.node);
  CASBOOK_ASSERT(self != nullptr);
  const auto own = transport::parse_member_address("cluster.nodes", self->address);
  CASBOOK_ASSERT(own);
  if (!cluster.bind.empty())
    return transport::parse_ip_address("cluster.bind",
                                       transport::add_default_port(cluster.bind, own->port));
  if (own->ip) return *own->ip;
  const SocketAddress both = *SocketAddress::parse("::", own->port);
  // A kernel may lack IPv6. It is asked once, so that all callers get the same address.
  static const bool has_ipv6 =
      transport::open_socket_for(both, SOCK_DGRAM).is_open() || errno != EAFNOSUPPORT;
  if (has_ipv6) return both;
  return *SocketAddress::parse("0.0.0.0", own->port);
}

std::string explain_unreachable(const ClusterConfig& cluster, const SocketAddress& peer) {
  const auto bound = find_bind_address(cluster);
  CASBOOK_ASSERT(bound);
  if (bound->can_reach(peer)) return {};
  return peer.text() + " cannot be reached from " + bound->text() +
         ", which has another IP version. Use one version for all nodes, or set bind = \"::\" in "
         "[cluster] on all hosts";
}

}  // namespace casbook::daemon
