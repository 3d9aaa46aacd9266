// The configuration of a gateway. config_keys.h describes the keys.
#pragma once

#include <chrono>
#include <map>
#include <vector>

#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

constexpr std::chrono::milliseconds kAnswerTimeoutMax = std::chrono::minutes(10);

struct Endpoint {
  std::string host;  // without brackets
  uint16_t port = 0;

  // Parses "HOST:PORT"; the host may be a name, which is not looked up.
  static std::optional<Endpoint> parse(std::string_view text);
  std::string text() const { return host + ":" + std::to_string(port); }
  // Returns false for every name but localhost.
  bool is_loopback() const;
};

struct ServerTlsFiles {
  std::string certificate, key, client_ca, client_crl;
};

struct GatewayConfig {
  std::string book, directory;
  std::string log_level = "info";
  std::vector<std::string> listen;
  std::string socket;                       // empty if there is no Unix socket
  std::map<uint64_t, Endpoint> peers;       // by node
  std::map<uint64_t, std::string> daemons;  // cluster.nodes
  std::string users_file;
  ServerTlsFiles tls;
  bool trusts_network = false;
  std::chrono::milliseconds timeout{5000}, idle_max = std::chrono::hours(1);
  RequestLimits request;
  size_t threads = 1;
  size_t clients_max = 10'000, memory_bytes_max = 256 << 20;
  // These apply to a sharded deployment.
  std::vector<std::string> etcd;
  std::string etcd_key = "/casbook/layout";
  std::string etcd_user, etcd_password_file;
  std::string backup_directory;
  std::string peer_user = "default", peer_password_file, peer_ca;
  std::chrono::milliseconds move_pause{60};

  bool has_users_in_book() const { return users_file == "book"; }
};

// Returns the first line of the file that `key` names. Errors: bad_argument, no_permission.
Result<std::string> read_password(const char* key, const std::string& path);

// Returns whether etcd at this URL must be reached through TLS and must demand a login.
bool needs_protection(const GatewayConfig& config, const std::string& etcd_url);

// Returns the value of one of the variables ETCDCTL_*, or "".
std::string read_etcd_variable(const char* name);

using ConfigTexts = std::map<std::string, std::vector<std::string>>;

// `target` is a book in `directory`, or the daemon's configuration if it has a slash or ends with
// ".toml". The options win over the file. bad_argument names the key and what was expected.
Result<GatewayConfig> read_gateway_config(const std::string& target, const std::string& directory,
                                          ConfigTexts options);

}  // namespace casbook::gateway
