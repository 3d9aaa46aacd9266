#include "gateway/protocol/config.h"

#include <fstream>

#include <toml++/toml.h>

#include "base/byte_size.h"
#include "base/duration.h"
#include "gateway/protocol/config_keys.h"
#include "journal/secret_file.h"
#include "maintenance/host/config.h"
#include "support/listen_address.h"

namespace casbook::gateway {

namespace {

Result<void> set_size(std::string_view key, std::string_view text, size_t min, size_t max,
                      size_t& into) {
  const auto bytes = base::parse_bytes(text);
  if (!bytes || *bytes < min || *bytes > max)
    return bad_word(key, base::format_bytes(min) + " to " + base::format_bytes(max), text);
  into = *bytes;
  return {};
}

Result<void> set_time(std::string_view key, std::string_view text, std::chrono::milliseconds max,
                      std::chrono::milliseconds& into) {
  const auto time = base::parse_duration(text);
  if (!time || time->count() < 1 || *time > max)
    return bad_word(key, "1ms to " + base::format_duration(max), text);
  into = *time;
  return {};
}

Result<void> set_path(std::string_view key, std::string_view text, std::string& into) {
  if (text.empty()) return bad_word(key, "a path", text);
  into = text;
  return {};
}

Result<void> set_flag(std::string_view key, std::string_view text, bool& into) {
  if (text != "true" && text != "false") return bad_word(key, "true or false", text);
  into = text == "true";
  return {};
}

Result<void> add_address(const std::string& text, GatewayConfig& config) {
  if (text == "none") return {};
  if (!daemon::parse_listen_address(text))
    return bad_word("listen", "an address like 127.0.0.1:7379 or [::1]:7379, or none", text);
  config.listen.push_back(text);
  return {};
}

Result<void> add_peer(std::string_view text, GatewayConfig& config) {
  const size_t sign = text.find('=');
  const auto node = parse_integer<uint64_t>(text.substr(0, sign));
  const auto endpoint = Endpoint::parse(text.substr(sign + 1));
  if (!node || !endpoint || !config.peers.emplace(*node, *endpoint).second)
    return bad_word("peers", "NODE=HOST:PORT with a node that is not listed yet", text);
  return {};
}

Result<void> add_etcd(const std::string& text, GatewayConfig& config) {
  if (!(text.starts_with("http://") || text.starts_with("https://")) ||
      text.find_first_of("@, ") != text.npos)
    return base::bad_argument(
        "etcd: expected one URL like http://10.0.0.9:2379, without a user name or password. Those "
        "have the keys etcd_user and etcd_password_file");
  config.etcd.push_back(text.substr(0, text.find_last_not_of('/') + 1));
  return {};
}

Result<void> apply_key(std::string_view key, const std::string& text, GatewayConfig& to) {
  if (key == "listen") return add_address(text, to);
  if (key == "socket") return text == "none" ? Result<void>() : set_path(key, text, to.socket);
  if (key == "peers") return add_peer(text, to);
  if (key == "users") return set_path(key, text, to.users_file);
  if (key == "tls_certificate") return set_path(key, text, to.tls.certificate);
  if (key == "tls_key") return set_path(key, text, to.tls.key);
  if (key == "tls_client_ca") return set_path(key, text, to.tls.client_ca);
  if (key == "tls_client_crl") return set_path(key, text, to.tls.client_crl);
  if (key == "trust_network") return set_flag(key, text, to.trusts_network);
  if (key == "timeout") return set_time(key, text, kAnswerTimeoutMax, to.timeout);
  if (key == "max_request") return set_size(key, text, 1 << 10, 128 << 10, to.request.bytes);
  if (key == "max_arguments") return parse_within(key, text, 8, 8192, to.request.words);
  if (key == "max_clients") return parse_within(key, text, 1, 1'000'000, to.clients_max);
  if (key == "max_idle") return set_time(key, text, std::chrono::days(365), to.idle_max);
  if (key == "max_memory") return set_size(key, text, 1 << 20, 1ull << 40, to.memory_bytes_max);
  if (key == "threads") return parse_within(key, text, 1, 32, to.threads);
  if (key == "etcd") return add_etcd(text, to);
  if (key == "etcd_key") return set_path(key, text, to.etcd_key);
  if (key == "etcd_user") return set_path(key, text, to.etcd_user);
  if (key == "etcd_password_file") return set_path(key, text, to.etcd_password_file);
  if (key == "backup_directory") return set_path(key, text, to.backup_directory);
  if (key == "peer_user") return to.peer_user = text, Result<void>();
  if (key == "peer_password_file") return set_path(key, text, to.peer_password_file);
  if (key == "peer_ca") return set_path(key, text, to.peer_ca);
  if (key == "move_pause") return set_time(key, text, std::chrono::seconds(10), to.move_pause);
  return base::bad_argument("unknown key " + base::quoted(key) +
                            " in [gateway]. Run casbook gateway --help for the list of keys");
}

Result<std::vector<std::string>> texts_of(std::string_view key, const toml::node& node) {
  const bool is_list =
      std::any_of(std::begin(kConfigKeys), std::end(kConfigKeys),
                  [&](const ConfigKey& known) { return known.is_list && known.name == key; });
  if (const auto text = node.value_exact<std::string>()) return std::vector{*text};
  if (const auto number = node.value_exact<int64_t>()) return std::vector{std::to_string(*number)};
  if (const auto flag = node.value_exact<bool>(); flag && key == "trust_network")
    return std::vector<std::string>{*flag ? "true" : "false"};
  if (!is_list || !node.is_array())
    return base::bad_argument(std::string(key) + ": expected a quoted string or an integer");
  std::vector<std::string> texts;
  for (const toml::node& item : *node.as_array()) texts.push_back(item.value_or(std::string()));
  return texts;
}

Result<void> check_known(std::string_view key) {
  std::string names;
  for (const ConfigKey& known : kConfigKeys) {
    if (known.name == key) return {};
    names.append(names.empty() ? "" : ", ").append(known.name);
  }
  return base::bad_argument(std::string(key) + ": unknown key, expected one of " + names);
}

// Adds the keys of [gateway] that `texts` does not have yet.
Result<void> read_gateway_table(const std::string& path, ConfigTexts& texts) try {
  const toml::table file = toml::parse_file(path);
  const toml::node* const table = file.get("gateway");
  if (!table) return {};
  if (!table->is_table()) return base::bad_argument(path + ": gateway: expected a table");
  for (const auto& [key, node] : *table->as_table()) {
    const auto known = check_known(key.str());
    auto values = known ? texts_of(key.str(), node) : known.error();
    if (!values)
      return base::bad_argument(path + ":" + std::to_string(node.source().begin.line) +
                                ": gateway." + values.error().detail);
    texts.emplace(key.str(), std::move(*values));
  }
  return {};
} catch (const toml::parse_error& error) {
  return base::bad_argument(path + ": " + std::string(error.description()));
}

// A client that can write etcd's layout, or forge its replies, can redirect payments.
Result<void> check_etcd_access(const GatewayConfig& config) {
  if (config.etcd_user.empty() != config.etcd_password_file.empty())
    return base::bad_argument("a login to etcd needs both etcd_user and etcd_password_file");
  const bool has_login = !config.etcd_user.empty() || !read_etcd_variable("ETCDCTL_CERT").empty();
  for (const std::string& url : config.etcd)
    if (needs_protection(config, url) && !(has_login && url.starts_with("https://")))
      return base::bad_argument(
          "etcd: " + base::quoted(url) +
          " is not a loopback address, so it needs https and a login (etcd_user or ETCDCTL_CERT). "
          "If the network is trusted, set trust_network = true instead");
  if (config.etcd.empty()) return {};
  if (auto guarded = journal::guard_secret_file("etcd_password_file", config.etcd_password_file);
      !guarded)
    return guarded;
  return journal::guard_secret_file("ETCDCTL_KEY", read_etcd_variable("ETCDCTL_KEY"));
}

}  // namespace

std::optional<Endpoint> Endpoint::parse(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == text.npos) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const auto port = parse_integer<uint16_t>(text.substr(colon + 1));
  if (!port || *port == 0 || host.empty() || host.find_first_of(" ,=") != host.npos)
    return std::nullopt;
  return Endpoint{std::string(host), *port};
}

bool Endpoint::is_loopback() const {
  const bool is_v6 = host.contains(':');
  const auto address = daemon::parse_listen_address(is_v6 ? "[" + host + "]:0" : host + ":0");
  return address && address->is_loopback;
}

bool needs_protection(const GatewayConfig& config, const std::string& etcd_url) {
  const size_t start = etcd_url.find("//") + 2;
  const std::string server = etcd_url.substr(start, etcd_url.find('/', start) - start);
  const bool has_port = server.contains(':') && !server.ends_with(']');
  const auto endpoint = Endpoint::parse(has_port ? server : server + ":80");
  return !config.trusts_network && !(endpoint && endpoint->is_loopback());
}

std::string read_etcd_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value ? value : "";
}

Result<std::string> read_password(const char* key, const std::string& path) {
  if (auto guarded = journal::guard_secret_file(key, path); !guarded) return guarded.error();
  std::ifstream file(path);
  std::string password;
  std::getline(file, password);
  if (password.ends_with('\r')) password.pop_back();
  if (!password.empty()) return password;
  return bad_word(key, "a readable file with a password on its first line", path);
}

Result<GatewayConfig> read_gateway_config(const std::string& target, const std::string& directory,
                                          ConfigTexts options) {
  GatewayConfig config{.book = target, .directory = directory};
  if (target.find('/') != target.npos || target.ends_with(".toml")) {
    const auto file = daemon::read_config(target);
    if (!file) return file.error();
    config.book = file->book;
    config.directory = file->create.directory;
    config.log_level = file->log_level;
    for (const auto& node : file->cluster.nodes) config.daemons[node.id] = node.address;
    if (auto read = read_gateway_table(target, options); !read) return read.error();
  }
  // TLS applies only to TCP, so a certificate asks for it as users do.
  if (options.contains("users") || options.contains("tls_certificate"))
    options.insert({"listen", {"127.0.0.1:7379"}});
  options.insert({"socket", {config.directory + "/casbook-gateway." + config.book + ".sock"}});
  for (const auto& [key, texts] : options)
    for (const std::string& text : texts)
      if (auto applied = apply_key(key, text, config); !applied) return applied.error();
  const ServerTlsFiles& tls = config.tls;
  if (tls.certificate.empty() != tls.key.empty() || (tls.key.empty() && !tls.client_ca.empty()))
    return base::bad_argument("TLS needs both tls_certificate and tls_key");
  if (tls.client_ca.empty() && !tls.client_crl.empty())
    return base::bad_argument("tls_client_crl needs tls_client_ca");
  if (auto checked = check_etcd_access(config); !checked) return checked.error();
  if (config.listen.empty() && config.socket.empty())
    return base::bad_argument(
        "listen and socket are both none, so no client could connect. Set at least one of them. "
        "Without users, listen is none");
  return config;
}

}  // namespace casbook::gateway
