#include "cli/init/host_addresses.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "support/listen_address.h"
#include "transport/member_address.h"

namespace casbook::cli {

namespace {

daemon::ListenAddress parse_valid(const std::string& address) {
  const auto parsed = daemon::parse_listen_address(address);
  CASBOOK_ASSERT(parsed.has_value());
  return *parsed;
}

transport::SocketAddress to_socket_address(const std::string& address) {
  const daemon::ListenAddress parsed = parse_valid(address);
  return parsed.is_v6 ? transport::SocketAddress(parsed.v6) : transport::SocketAddress(parsed.v4);
}

// Returns the node's IP address with the port of `address`, or nothing if the node has a name.
std::optional<std::string> combine_with_port(const std::string& node, const std::string& address) {
  if (!transport::parse_ip_address("", node)) return std::nullopt;
  return node.substr(0, node.rfind(':')) + port_suffix(address);
}

// Returns whether a socket at `wider` also accepts the connections to `other`.
bool covers(const std::string& wider, const std::string& other) {
  const auto wide = to_socket_address(wider);
  const auto narrow = to_socket_address(other);
  if (wide == narrow) return true;
  return wide.is_wildcard() && wide.can_reach(narrow) && port_suffix(wider) == port_suffix(other);
}

}  // namespace

Result<std::vector<std::string>> parse_nodes(const std::vector<std::string>& texts) {
  if (texts.size() != 3 && texts.size() != 5)
    return base::bad_argument("--nodes: expected three or five addresses, got " +
                              std::to_string(texts.size()));
  std::vector<std::string> nodes;
  std::optional<transport::SocketAddress> last_ip;
  for (const std::string& text : texts) {
    const auto parsed =
        transport::parse_member_address("--nodes", transport::add_default_port(text, kClusterPort));
    if (!parsed) return parsed.error();
    if (parsed->ip && !parsed->ip->is_of_one_host())
      return base::bad_argument("--nodes: expected the address of one host, got " + text);
    if (parsed->ip && last_ip && !last_ip->can_reach(*parsed->ip))
      return base::bad_argument("--nodes: expected addresses of one IP version, got " +
                                last_ip->text() + " and " + parsed->ip->text());
    if (parsed->ip) last_ip = parsed->ip;
    const std::string address = parsed->canonical_text();
    if (std::ranges::count(nodes, address) != 0)
      return base::bad_argument("--nodes: expected different addresses, got " + address + " twice");
    nodes.push_back(address);
  }
  return nodes;
}

std::vector<std::string> add_own_address(std::vector<std::string> listen, const std::string& node) {
  CASBOOK_ASSERT(!listen.empty());
  const std::string own =
      combine_with_port(node, listen.front()).value_or("0.0.0.0" + port_suffix(listen.front()));
  if (std::ranges::any_of(listen, [&](const auto& address) { return covers(address, own); }))
    return listen;
  // The gateway could not bind both a wildcard and an address that the wildcard covers.
  std::erase_if(listen, [&](const auto& address) { return covers(own, address); });
  listen.push_back(own);
  return listen;
}

std::optional<std::string> translate_address(const std::string& address, const std::string& from,
                                             const std::string& to) {
  if (from == to || parse_valid(address).is_loopback || to_socket_address(address).is_wildcard())
    return address;
  const auto at_source = combine_with_port(from, address);
  if (!at_source || !covers(*at_source, address)) return std::nullopt;
  return combine_with_port(to, address);
}

std::string port_suffix(const std::string& address) { return address.substr(address.rfind(':')); }

}  // namespace casbook::cli
