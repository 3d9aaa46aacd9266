#include "client/wire/gateway_url.h"

#include <filesystem>
#include <map>

#include "base/error.h"
#include "client/wire/socket.h"
#include "support/redis_url.h"

namespace casbook::client {

namespace {

constexpr uint16_t kGatewayPortDefault = 7379;

constexpr size_t kSocketPathBytesMax = 107;

Error malformed_url() {
  return base::bad_argument(
      "BOOK: expected a name, redis[s]://[USER@]HOST[:PORT][,HOST[:PORT]]... or "
      "unix://[USER@]/PATH. Only rediss:// takes options: ?ca=FILE&cert=FILE&key=FILE");
}

// Reads the options of the URL. A relative path must not change its meaning with the directory.
Result<void> read_tls_settings(std::string_view options, bool has_login, GatewayUrl& url) {
  const std::map<std::string_view, std::string> variables{
      {"ca", "CASBOOK_TLS_CA"}, {"cert", "CASBOOK_TLS_CERT"}, {"key", "CASBOOK_TLS_KEY"}};
  std::map<std::string, std::string> values;
  while (!options.empty()) {
    const std::string_view option = options.substr(1, options.find('&', 1) - 1);
    options.remove_prefix(1 + option.size());
    const std::string_view name = option.substr(0, option.find('='));
    if (!variables.contains(name) || option.size() <= name.size() + 1 ||
        !values.emplace(variables.at(name), decode_percents(option.substr(name.size() + 1))).second)
      return malformed_url();
  }
  if (values.contains("CASBOOK_TLS_CERT") != values.contains("CASBOOK_TLS_KEY"))
    return base::bad_argument("BOOK: expected both of the options cert and key, or neither");
  // REDISCLI_AUTH would replace the certificate's user by the default one.
  if (values.contains("CASBOOK_TLS_CERT") && !has_login) url.password.clear();
  for (const char* name : {"CASBOOK_TLS_CA", "CASBOOK_TLS_CERT", "CASBOOK_TLS_KEY", "SSL_CERT_FILE",
                           "SSL_CERT_DIR", "OPENSSL_CONF", "OPENSSL_MODULES", "LD_LIBRARY_PATH"})
    if (const char* const value = std::getenv(name); value && *value) values.emplace(name, value);
  std::error_code no_directory;
  const std::filesystem::path directory = std::filesystem::current_path(no_directory);
  for (const auto& [name, value] : values)
    url.tls_environment.push_back(
        name + "=" + (name.starts_with("CASBOOK_") ? (directory / value).string() : value));
  return {};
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
  const std::string_view options = hosts.substr(std::min(hosts.find('?'), hosts.size()));
  if (url.has_tls) {
    if (auto read = read_tls_settings(options, at != text.npos, url); !read) return read.error();
    hosts.remove_suffix(options.size());
  } else if (options.find('=') != options.npos) {
    return malformed_url();
  }
  if (is_socket && hosts.size() > kSocketPathBytesMax)
    return base::bad_argument("BOOK: expected the path of a socket to have at most 107 bytes");
  if (is_socket) url.addresses.push_back({std::string(hosts)});
  for (bool has_more = !is_socket; has_more;) {
    const std::string_view host = hosts.substr(0, hosts.find(','));
    const auto address = parse_redis_url(head + std::string(host), kGatewayPortDefault);
    if (!address || address->endpoint.port == 0 || address->database != 0) return malformed_url();
    url.addresses.push_back({address->endpoint.host, address->endpoint.port});
    // Errors name the host, so a mistyped login must not pass for one.
    if (address->endpoint.host.find_first_of(":%=&#;") != host.npos &&
        !resolve_address(url.addresses.back(), false))
      return malformed_url();
    has_more = host.size() < hosts.size();
    hosts.remove_prefix(host.size() + has_more);
  }
  return url;
}

}  // namespace casbook::client
