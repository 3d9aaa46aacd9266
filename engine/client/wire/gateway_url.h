// The URL of one or several gateways of a book.
#pragma once

#include <string>
#include <vector>

#include <casbook/result.h>

namespace casbook::client {

struct GatewayAddress {
  std::string host;  // or the path of a Unix socket
  uint16_t port = 0;

  bool is_socket() const { return port == 0; }
  std::string text() const;
  bool operator==(const GatewayAddress&) const = default;
};

// All gateways share the scheme and the login, so no failover goes from TLS to plain text.
struct GatewayUrl {
  std::vector<GatewayAddress> addresses;
  std::string user{};
  std::string password{};
  bool has_tls = false;
  std::vector<std::string> tls_environment{};  // all settings of a tunnel, as NAME=VALUE
};

// Completes the login and the certificates from the environment, which no connection reads again.
// Errors: bad_argument, which does not quote the URL, because that may hold a password.
Result<GatewayUrl> parse_gateway_url(std::string_view text);

}  // namespace casbook::client
