#include "client/wire/gateway_url.h"

#include "base/error.h"
#include "support/redis_url.h"

namespace casbook::client {

namespace {

constexpr uint16_t kGatewayPortDefault = 7379;

Error malformed_url() {
  return base::bad_argument(
      "BOOK: expected a name, redis[s]://[USER@]HOST[:PORT][,HOST[:PORT]]... or "
      "unix://[USER@]/PATH");
}

}  // namespace

std::string GatewayAddress::text() const {
  if (is_socket()) return host;
  return (host.find(':') == host.npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

Result<GatewayUrl> parse_gateway_url(std::string_view text) {
  const bool is_socket = text.starts_with("unix://");
  if (!is_socket && !text.starts_with("redis://") && !text.starts_with("rediss://"))
    return malformed_url();
  const size_t start = text.find("//") + 2;
  // A path may have an @ of its own.
  const size_t at = !is_socket                            ? text.rfind('@')
                    : text.substr(start).starts_with('/') ? text.npos
                                                          : text.find("@/");
  const std::string head(text.substr(0, at == text.npos ? start : at + 1));
  std::string_view hosts = text.substr(head.size());
  // With a URL for each gateway, the first one's login would pass for a part of the second's.
  if (text.find("://", start) != text.npos) return malformed_url();
  const auto login = parse_redis_url(head + "host", kGatewayPortDefault);
  if (!login || (is_socket && !hosts.starts_with('/'))) return malformed_url();
  GatewayUrl url{{}, login->user, login->password, login->endpoint.has_tls};
  if (is_socket) url.addresses.push_back({std::string(hosts)});
  for (bool has_more = !is_socket; has_more;) {
    const std::string_view host = hosts.substr(0, hosts.find(','));
    const auto address = parse_redis_url(head + std::string(host), kGatewayPortDefault);
    if (!address || address->endpoint.port == 0 || address->database != 0) return malformed_url();
    url.addresses.push_back({address->endpoint.host, address->endpoint.port});
    has_more = host.size() < hosts.size();
    hosts.remove_prefix(host.size() + has_more);
  }
  return url;
}

}  // namespace casbook::client
