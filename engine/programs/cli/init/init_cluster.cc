#include "cli/init/init_cluster.h"

#include <fstream>

#include <sys/stat.h>

#include "base/error.h"
#include "base/file_rights.h"
#include "cli/answers.h"
#include "cli/config_file.h"
#include "cli/init/certificate_files.h"
#include "cli/init/grown_cluster.h"
#include "cli/init/host_addresses.h"
#include "maintenance/host/config.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/memory_defaults.h"
#include "raft/libraft.h"
#include "transport/key_file.h"

namespace casbook::cli {

namespace {

constexpr size_t kLocalHosts = 3;

// Creates the cluster's key in `path`, and returns the text of that file.
Result<std::string> add_key_file(NewFiles& files, const std::string& path) {
  if (auto made = files.make_parents(path); !made) return made.error();
  if (const auto keys = transport::write_new_key(path); !keys) return keys.error();
  files.adopt(path);
  std::string line;
  if (std::getline(std::ifstream(path), line)) return line + "\n";
  return base::error_of(Code::io_error, "cannot read " + path);
}

// Writes a numbered directory for each host, with its files and a new key. Only a configuration,
// which has no secrets, is readable for other users.
Result<void> add_hosts(NewFiles& files, const std::filesystem::path& folder,
                       std::vector<HostFiles> hosts, const std::filesystem::path& config_name) {
  const std::string key_name = config_name.stem().string() + kKeyEnding;
  const auto key = add_key_file(files, folder / "1" / key_name);
  if (!key) return key.error();
  for (size_t node = 1; node <= hosts.size(); ++node) {
    if (node != 1) hosts[node - 1][key_name] = *key;
    for (const auto& [name, text] : hosts[node - 1]) {
      const auto path = folder / std::to_string(node) / name;
      if (auto added = files.add(path, text, name == config_name ? 0644 : 0600); !added)
        return added;
    }
  }
  return {};
}

Result<void> check_host_configs(const std::filesystem::path& folder, size_t host_count,
                                const std::filesystem::path& config_name) {
  for (size_t node = 1; node <= host_count; ++node)
    if (auto config = daemon::read_config(folder / std::to_string(node) / config_name); !config)
      return config.error();
  return {};
}

Result<void> add_new_cluster(NewFiles& files, const std::filesystem::path& folder,
                             const std::vector<HostPlan>& plans) {
  const auto logins = generate_logins();
  if (!logins) return logins.error();
  const std::string& book = plans.front().book;
  const std::string config_name = book + ".toml";
  std::vector<HostFiles> hosts;
  hosts.reserve(plans.size());
  for (const HostPlan& plan : plans)
    hosts.push_back(
        {{config_name, format_config(plan)}, {book + ".users", logins->format_users_file(plan)}});
  if (plans.front().has_certificate)
    if (auto issued = certify_hosts(files, folder / book, book, plans.front().nodes, hosts);
        !issued)
      return issued;
  if (auto added = add_hosts(files, folder, hosts, config_name); !added) return added;
  // A service's file names its user and group, which only the cluster's hosts need to have.
  if (!plans.front().is_for_service ||
      (base::parse_user("casbook") && base::parse_group("casbook")))
    if (auto valid = check_host_configs(folder, plans.size(), config_name); !valid) return valid;
  return logins->add_password_files(files, folder / book);
}

Json describe_hosts(const HostPlan& plan, const std::filesystem::path& folder) {
  Json said = Json::object();
  for (size_t node = 1; node <= plan.nodes.size(); ++node)
    said["host_" + std::to_string(node)] = plan.nodes[node - 1];
  said["directory"] = folder.string();
  return said;
}

// `port` is like ":7379", and is absent if the gateways do not use their certificates yet.
void describe_certificates(const HostPlan& plan, const std::string& authority,
                           const std::optional<std::string>& port, Json& said) {
  said["authority_key_file"] = authority + kAuthorityKeyEnding;
  if (!port) return;
  std::vector<std::string> gateways = plan.nodes;
  for (std::string& node : gateways) node.replace(node.rfind(':'), std::string::npos, *port);
  said["url"] = format_tls_url(gateways, authority);
}

Json describe_new_cluster(const HostPlan& plan, const std::filesystem::path& folder) {
  Json said = describe_hosts(plan, folder);
  said["password_file"] = (folder / (plan.book + kPayerEnding)).string();
  said["admin_password_file"] = (folder / (plan.book + kAdminEnding)).string();
  return said;
}

Result<Json> init_new_cluster(HostPlan plan, const std::filesystem::path& folder) {
  plan.arena_directory = Common{}.directory;
  plan.journal_directory = kServiceJournals + plan.book;
  plan.files = kServiceFiles + plan.book;
  plan.is_for_service = true;
  plan.has_certificate = true;
  plan.book_memory_bytes = daemon::find_book_memory(plan.arena_directory);
  std::vector<HostPlan> plans;
  for (plan.node = 1; plan.node <= plan.nodes.size(); ++plan.node) plans.push_back(plan);
  NewFiles files;
  if (auto added = add_new_cluster(files, folder, plans); !added) return added.error();
  files.keep();
  Json said = describe_new_cluster(plan, folder);
  const std::string port = ":" + std::to_string(plan.gateway_port);
  describe_certificates(plan, folder / plan.book,
                        plan.is_gateway_public ? std::optional(port) : std::nullopt, said);
  said["note"] =
      "copy each numbered directory to its host over a secure channel, and run the next "
      "command in it as root";
  said["next"] = "install -D -o casbook -g casbook -m 0600 -t /etc/casbook ./" + plan.book +
                 ".* && casbook format " + kServiceFiles + plan.book +
                 ".toml && systemctl enable --now --no-block casbook@" + plan.book;
  return said;
}

Result<Json> init_grown_cluster(const HostPlan& plan, const std::filesystem::path& folder,
                                const std::string& config) {
  if (config.empty()) return base::bad_argument("--grow: expected a configuration file, got none");
  const auto found = find_config_file(config);
  if (!found) return found.error();
  const std::filesystem::path path = absolute_path(*found);
  if (auto text = check_path_text("--grow", path); !text) return text.error();
  auto cluster = derive_cluster(path, plan);
  if (!cluster) return cluster.error();
  NewFiles files;
  const std::string authority = folder / path.stem();
  if (cluster->tls_port)
    if (auto issued = certify_hosts(files, authority, path.stem(), plan.nodes, cluster->hosts);
        !issued)
      return issued.error();
  if (auto added = add_hosts(files, folder, cluster->hosts, path.filename()); !added)
    return added.error();
  if (auto valid = check_host_configs(folder, plan.nodes.size(), path.filename()); !valid)
    return valid.error();
  files.keep();
  for (const std::string& warning : cluster->warnings) print_error("warning: " + warning);
  Json said = describe_hosts(plan, folder);
  if (cluster->tls_port) describe_certificates(plan, authority, cluster->tls_port, said);
  said["note"] = "install the files of each numbered directory in " + path.parent_path().string() +
                 " on its host, for the daemon's user. Start the other hosts' daemons, and run the "
                 "next command here";
  said["next"] = "casbook cluster grow " + short_shell_path(path);
  return said;
}

Result<Json> init_cluster(const InitArguments& arguments, const std::filesystem::path& folder) {
  const auto nodes = parse_nodes(arguments.nodes);
  if (!nodes) return nodes.error();
  const HostPlan plan{
      .book = arguments.book, .nodes = *nodes, .is_gateway_public = arguments.is_gateway_public};
  if (arguments.grown_config) return init_grown_cluster(plan, folder, *arguments.grown_config);
  return init_new_cluster(plan, folder);
}

std::vector<uint16_t> choose_local_ports(uint16_t usual, const std::filesystem::path& folder) {
  std::vector<uint16_t> ports{choose_port(usual, folder)};
  while (ports.size() < kLocalHosts)
    ports.push_back(choose_port(static_cast<uint16_t>(ports.back() + 1), folder));
  return ports;
}

std::vector<HostPlan> plan_local_hosts(const std::string& book, const std::filesystem::path& folder,
                                       const std::filesystem::path& memory) {
  const auto cluster_ports = choose_local_ports(kClusterPort, folder.parent_path());
  const auto gateway_ports = choose_local_ports(kGatewayPort, folder.parent_path());
  const auto metrics_ports = choose_local_ports(kMetricsPort, folder.parent_path());
  HostPlan plan{.book = book,
                .book_count = kLocalHosts};  // A trial starts with the smallest tables.
  for (size_t i = 0; i < kLocalHosts; ++i) {
    plan.nodes.push_back("127.0.0.1:" + std::to_string(cluster_ports[i]));
    plan.gateway_peers.push_back(std::to_string(i + 1) +
                                 "=127.0.0.1:" + std::to_string(gateway_ports[i]));
  }
  std::vector<HostPlan> plans;
  for (plan.node = 1; plan.node <= kLocalHosts; ++plan.node) {
    plan.arena_directory = memory / std::to_string(plan.node);
    plan.files = folder / std::to_string(plan.node) / book;
    plan.journal_directory = plan.files + ".journal";
    plan.gateway_port = gateway_ports[plan.node - 1];
    plan.metrics_port = metrics_ports[plan.node - 1];
    plans.push_back(plan);
  }
  return plans;
}

Result<void> add_private_directory(NewFiles& files, const std::string& path) {
  if (mkdir(path.c_str(), 0700) != 0)
    return errno == EEXIST
               ? base::error_of(Code::file_exists,
                                path + ". Choose another name, or end the trial that has this one")
               : journal::creation_error(errno, path);
  files.adopt(path);
  return {};
}

Result<void> write_local_hosts(const std::vector<HostPlan>& plans,
                               const std::filesystem::path& folder,
                               const std::filesystem::path& memory) {
  if (auto text = check_path_text("--dir", folder); !text) return text;
  if (auto text = check_path_text("CASBOOK_DIR", memory); !text) return text;
  NewFiles files;
  // These come first, because the sizes follow from their file system. A directory that exists
  // could hold the books of another trial.
  if (auto made = add_private_directory(files, memory); !made) return made;
  for (const HostPlan& plan : plans)
    if (auto made = add_private_directory(files, plan.arena_directory); !made) return made;
  if (auto added = add_new_cluster(files, folder, plans); !added) return added;
  if (auto on_disk = daemon::expect_disk(plans.front().journal_directory); !on_disk)
    return base::bad_argument(on_disk.error().detail + ". Choose another --dir");
  files.keep();
  return {};
}

Result<Json> init_local_cluster(const std::string& book, const std::filesystem::path& folder,
                                const Common& common) {
  const auto memory = absolute_path(common.directory) / folder.filename();
  const auto plans = plan_local_hosts(book, folder, memory);
  if (auto written = write_local_hosts(plans, folder, memory); !written) return written.error();
  Json said = describe_new_cluster(plans.front(), folder);
  std::string gateways;
  for (const HostPlan& plan : plans)
    gateways += (plan.node == 1 ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(plan.gateway_port);
  said["gateway"] = gateways;
  said["note"] = "the books are in " + memory.string() +
                 ". After a reboot, create its directories 1, 2 and 3 again";
  said["next"] = "for n in 1 2 3; do casbook serve " + short_shell_path(folder) + "/$n/" + book +
                 ".toml --background --gateway; done";
  return said;
}

}  // namespace

Result<Json> write_cluster_files(const InitArguments& arguments, const Common& common) {
  if (auto linked = raft::expect_libraft(); !linked) return linked.error();
  const auto folder = absolute_path(arguments.directory) / (arguments.book + "-hosts");
  if (arguments.is_local) return init_local_cluster(arguments.book, folder, common);
  return init_cluster(arguments, folder);
}

}  // namespace casbook::cli
