#include "cli/init/grown_cluster.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <sstream>

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "cli/init/certificate_files.h"
#include "cli/init/host_addresses.h"
#include "daemon/cluster/name_lookup.h"
#include "journal/directory_storage.h"
#include "journal/state_file.h"
#include "maintenance/host/config.h"
#include "maintenance/host/config_text.h"
#include "shared/output.h"
#include "support/listen_address.h"

namespace casbook::cli {

namespace {

using base::bad_argument;
using daemon::ConfigText;

// The keys that name a file which all hosts share, a file of one host, and any other path.
constexpr std::array kSharedFileKeys{
    "gateway.users",        "gateway.tls_client_ca",      "gateway.tls_client_crl",
    "gateway.peer_ca",      "gateway.peer_password_file", "gateway.etcd_password_file",
    "metrics.password_file"};
constexpr std::array kOwnFileKeys{"gateway.tls_certificate", "gateway.tls_key"};
constexpr std::array kOtherPathKeys{"arena.directory", "journal.directory", "gateway.socket",
                                    "gateway.backup_directory"};

Result<std::string> read_whole_file(const std::string& path) {
  const std::ifstream file(path);
  if (!file) return arena::os_error(errno, "cannot read", path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

// Returns nothing if the key is missing, or has one of the words that stand in place of a path.
std::optional<std::filesystem::path> find_path(const ConfigText& source, const std::string& key) {
  const auto texts = source.list_strings(key);
  if (texts.empty() || texts.front().empty()) return std::nullopt;
  if (key == "gateway.users" && texts.front() == "book") return std::nullopt;
  if (key == "gateway.socket" && texts.front() == "none") return std::nullopt;
  return std::filesystem::path(texts.front()).lexically_normal();
}

// A relative path depends on the directory in which the daemon was started, which is unknown here.
Result<void> expect_absolute_paths(const ConfigText& source) {
  std::vector<std::string> keys(kOtherPathKeys.begin(), kOtherPathKeys.end());
  keys.insert(keys.end(), kSharedFileKeys.begin(), kSharedFileKeys.end());
  keys.insert(keys.end(), kOwnFileKeys.begin(), kOwnFileKeys.end());
  for (const std::string& key : keys)
    if (const auto path = find_path(source, key); path && !path->is_absolute())
      return bad_argument("--grow: " + key + ": expected an absolute path, got " +
                          base::quoted(path->string()));
  return {};
}

Result<void> expect_single_host(const daemon::Config& config, const ConfigText& source) {
  const std::string& directory = config.journal.directory;
  const auto state = journal::read_state(journal::DirectoryStorage::at(directory));
  if (source.has("cluster") || (state && state->cluster != 0))
    return bad_argument(
        "--grow: expected a single host, but its configuration has a table [cluster] or its "
        "journal belongs to a cluster. To finish growing, run `casbook cluster grow`. For more "
        "hosts, see "
        "'Add a host' in runbook.md");
  if (!state && state.error().code == Code::book_missing)
    return bad_argument("--grow: expected the book's journal in " + directory +
                        ". Run this on the host that has served the book");
  return state ? Result<void>() : state.error();
}

bool is_this_host(const std::string& node) {
  constexpr std::chrono::seconds kLookupTimeout{5};
  const auto address = transport::parse_member_address("--nodes", node);
  CASBOOK_ASSERT(address);  // parse_nodes() has accepted it.
  auto lookup = daemon::begin_lookup(*address);
  if (lookup.wait_for(kLookupTimeout) != std::future_status::ready) return false;
  const daemon::FoundAddresses found = lookup.get();
  return found && std::ranges::any_of(*found, [](const transport::SocketAddress& each) {
           return !daemon::is_missing_address(each.text());
         });
}

// Behind NAT, none of the addresses is one of this host, and this only warns.
Result<void> expect_this_host_first(const std::vector<std::string>& nodes, GrownCluster& cluster) {
  if (is_this_host(nodes.front())) return {};
  cluster.warnings.insert(nodes.front() +
                          " is not an address of this host. Behind NAT, set cluster.bind");
  for (const std::string& node : std::span(nodes).subspan(1))
    if (is_this_host(node))
      return bad_argument("--nodes: expected this host's address " + node + " first, got " +
                          nodes.front());
  return {};
}

// Returns the gateway's TCP addresses on the single host.
Result<std::vector<std::string>> read_listen(const ConfigText& source, const HostPlan& plan) {
  const auto users = source.list_strings("gateway.users");
  const bool has_users = !users.empty() && !users.front().empty();
  if (plan.is_gateway_public && !has_users)
    return bad_argument("--public-gateway: expected gateway.users in the configuration");
  std::vector<std::string> listen;
  if (has_users) listen.push_back("127.0.0.1:" + std::to_string(kGatewayPort));
  if (source.has("gateway.listen")) listen = source.list_strings("gateway.listen");
  std::erase(listen, "none");
  for (const std::string& address : listen)
    if (!daemon::parse_listen_address(address))
      return bad_argument("--grow: gateway.listen: expected an address like 127.0.0.1:7379, got " +
                          base::quoted(address));
  if (plan.is_gateway_public && listen.empty())
    return bad_argument("--public-gateway: expected a TCP address in gateway.listen, got none");
  return listen;
}

// An address without a counterpart becomes a loopback address, which exposes nothing.
std::string translate_or_warn(const std::string& key, const std::string& address,
                              const HostPlan& plan, GrownCluster& cluster) {
  const auto translated = translate_address(address, plan.nodes.front(), plan.own_address());
  if (translated) return *translated;
  cluster.warnings.insert(key + " has " + address +
                          ", for which the other hosts get a loopback address");
  return "127.0.0.1" + port_suffix(address);
}

// Inserts the line under the table's header if it has one, because set() would drop the comments.
void add_gateway_key(ConfigText& text, const std::string& key, const std::string& value) {
  constexpr std::string_view kHeader = "\n[gateway]\n";
  std::string longer = text.text();
  if (const size_t at = longer.find(kHeader); at != std::string::npos)
    longer.insert(at + kHeader.size(), key + " = " + value + "\n");
  if (auto parsed = ConfigText::parse(longer); parsed && parsed->has("gateway." + key))
    text = std::move(*parsed);
  else
    text.set("gateway." + key, value);
}

// Gives public gateways TLS, unless the single host has it or trusts its network.
Result<void> plan_certificates(ConfigText& source, const std::vector<std::string>& listen,
                               const HostPlan& plan, GrownCluster& cluster) {
  if (!plan.is_gateway_public || source.has("gateway.tls_certificate") ||
      source.is_true("gateway.trust_network"))
    return {};
  for (const auto& [key, path] : list_tls_settings(plan.files)) {
    if (std::error_code ignored; std::filesystem::exists(path, ignored))
      return base::error_of(Code::file_exists, path + ", where a new certificate's file belongs");
    if (!source.has("gateway." + key)) add_gateway_key(source, key, Json(path).dump());
  }
  cluster.tls_port = port_suffix(listen.front());
  return {};
}

std::string format_host_config(ConfigText text, const std::vector<std::string>& listen,
                               const HostPlan& plan, GrownCluster& cluster) {
  std::vector<std::string> own;
  for (const std::string& address : listen) {
    const std::string translated = translate_or_warn("gateway.listen", address, plan, cluster);
    if (std::ranges::count(own, translated) == 0) own.push_back(translated);
  }
  if (plan.is_gateway_public) own = add_own_address(own, plan.own_address());
  if (own != listen) text.set("gateway.listen", format_toml_list(own));
  for (const std::string& address : text.list_strings("metrics.address"))
    if (!address.empty())
      text.set("metrics.address",
               Json(translate_or_warn("metrics.address", address, plan, cluster)).dump());
  return text.text() + format_cluster_table(plan);
}

// Returns the shared files that are installed together with the configuration.
Result<HostFiles> collect_shared_files(const ConfigText& source, GrownCluster& cluster) {
  const auto ask_for = [&](const std::string& key, const std::string& what) {
    cluster.warnings.insert("put " + what + " on each of the other hosts, for " + key);
  };
  HostFiles files;
  for (const std::string key : kSharedFileKeys) {
    const auto path = find_path(source, key);
    if (!path) continue;
    if (path->parent_path() != cluster.config_file.parent_path()) {
      ask_for(key, "a copy of " + path->string());
      continue;
    }
    auto text = read_whole_file(*path);
    if (!text) return text.error();
    files[path->filename()] = std::move(*text);
  }
  for (const std::string key : kOwnFileKeys)
    if (const auto path = find_path(source, key)) ask_for(key, "its own " + path->string());
  return files;
}

Result<ConfigText> read_single_host(const std::filesystem::path& path, const std::string& book) {
  const auto config = daemon::read_config(path);
  if (!config) return config.error();
  if (config->book != book)
    return bad_argument("--grow: expected a configuration of " + book + ", not of " + config->book);
  auto text = read_whole_file(path);
  auto source = text ? ConfigText::parse(std::move(*text)) : text.error();
  if (!source) return source;
  if (auto absolute = expect_absolute_paths(*source); !absolute) return absolute.error();
  if (auto single = expect_single_host(*config, *source); !single) return single.error();
  return source;
}

}  // namespace

Result<GrownCluster> derive_cluster(const std::filesystem::path& path, HostPlan plan) {
  auto source = read_single_host(path, plan.book);
  if (!source) return source.error();
  const auto listen = read_listen(*source, plan);
  if (!listen) return listen.error();
  plan.files = path.parent_path() / path.stem();
  GrownCluster cluster{.config_file = path, .key_file = plan.files + kKeyEnding};
  if (auto first = expect_this_host_first(plan.nodes, cluster); !first) return first.error();
  // Installing the cluster's key would overwrite that file, which may be a key for TLS.
  if (std::error_code ignored; std::filesystem::exists(cluster.key_file, ignored))
    return base::error_of(Code::file_exists,
                          cluster.key_file + ", where the cluster's key belongs");
  const auto shared = collect_shared_files(*source, cluster);
  if (!shared) return shared.error();
  if (source->has("gateway.peers"))
    cluster.warnings.insert("give gateway.peers an entry for each node, on every host");
  if (auto planned = plan_certificates(*source, *listen, plan, cluster); !planned)
    return planned.error();
  plan.is_joining = true;
  for (plan.node = 1; plan.node <= plan.nodes.size(); ++plan.node) {
    HostFiles files = plan.node == 1 ? HostFiles{} : *shared;
    files[path.filename()] = format_host_config(*source, *listen, plan, cluster);
    cluster.hosts.push_back(std::move(files));
  }
  return cluster;
}

}  // namespace casbook::cli
