// init: the files of a new deployment, on one host or on a cluster.
#include <filesystem>
#include <fstream>

#include <sodium.h>
#include <sys/stat.h>

#include "base/error.h"
#include "base/file_rights.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/grown_cluster.h"
#include "cli/host_addresses.h"
#include "cli/new_files.h"
#include "cli/recommended_config.h"
#include "gateway/protocol/passwords.h"
#include "maintenance/host/config.h"
#include "maintenance/host/journal_place.h"
#include "raft/libraft.h"
#include "support/listen_address.h"
#include "transport/key_file.h"

namespace casbook::cli {

namespace {

constexpr CommandText kInitText{
    "init", "Write the configuration for a new durable book",
    "The configuration enables a journal with an archive. It puts the status page and\n"
    "the gateway on the loopback interface. The gateway gets two users with random\n"
    "passwords: default may pay, and admin may open and change accounts.\n"
    "The output names the command to run next. No existing file is overwritten.\n"
    "\n"
    "If root runs the command, it writes to /etc/casbook and /var/lib/casbook, for\n"
    "the service casbook@NAME. For other users, it writes to the current directory.\n"
    "\n"
    "With --nodes, it writes the directories NAME-hosts/1, NAME-hosts/2 and so on in\n"
    "the current directory. Each contains the files for /etc/casbook on one host of a\n"
    "cluster, including the cluster's secret key. The gateways listen on the loopback\n"
    "interface only, unless you pass --public-gateway. They then also listen on their\n"
    "host's IP address, or on all IPv4 addresses if the host is given by name. They\n"
    "use TLS only if you configure it.\n"
    "\n"
    "Such a cluster begins with an empty book. To keep the book of a single host, run\n"
    "the command there with --grow, and list that host first. All hosts then get its\n"
    "settings, paths and users. Install the files, and run casbook cluster grow.\n"
    "\n"
    "With --local, the directories are for three hosts on this machine, which you\n"
    "serve where they are. Each has its own ports, journal and shared memory.\n"
    "\n"
    "Examples:\n"
    "  casbook init shop\n"
    "  casbook init shop --dir /srv/shop\n"
    "  casbook init shop --nodes 10.0.0.1,10.0.0.2,10.0.0.3 --public-gateway\n"
    "  casbook init shop --nodes 10.0.0.1,10.0.0.2,10.0.0.3 --grow /etc/casbook/shop.toml\n"
    "  casbook init shop --local"};

constexpr const char* kServiceJournals = "/var/lib/casbook/";
constexpr size_t kLocalHosts = 3;
constexpr uint16_t kPortsTried = 100;

struct InitArguments {
  std::string book, directory;
  std::vector<std::string> nodes;
  std::optional<std::string> grown_config;
  bool is_gateway_public = false;
  bool is_local = false;
};

struct GatewayLogin {
  std::string password, hash;
};

Result<GatewayLogin> generate_login() {
  if (sodium_init() < 0)
    return base::error_of(
        Code::io_error,
        "cannot generate a password, because libsodium has no source of randomness");
  std::array<unsigned char, 16> random{};
  randombytes_buf(random.data(), random.size());
  std::array<char, 2 * random.size() + 1> text{};
  sodium_bin2hex(text.data(), text.size(), random.data(), random.size());
  const auto hash = gateway::hash_password(text.data());
  if (!hash) return hash.error();
  return GatewayLogin{.password = text.data(), .hash = *hash};
}

struct GatewayLogins {
  GatewayLogin payer;
  GatewayLogin admin;

  std::string format_users_file(const HostPlan& plan) const {
    return format_users(plan, payer.hash, admin.hash);
  }
  Result<void> add_password_files(NewFiles& files, const std::string& stem) const {
    if (auto added = files.add(stem + kPayerEnding, payer.password + "\n", 0600); !added)
      return added;
    return files.add(stem + kAdminEnding, admin.password + "\n", 0600);
  }
};

Result<GatewayLogins> generate_logins() {
  const auto payer = generate_login();
  const auto admin = payer ? generate_login() : payer;
  if (!admin) return admin.error();
  return GatewayLogins{*payer, *admin};
}

std::filesystem::path absolute_path(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::absolute(path.empty() ? "." : path, ignored).lexically_normal();
}

// Returns the path as a word for a shell, relative if it is in the current directory.
std::string shell_word(const std::string& path) {
  const std::string here = absolute_path("");
  const std::string shown = here != "/" && path.starts_with(here) ? path.substr(here.size()) : path;
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) || std::string_view("/._-").find(letter) != std::string::npos;
  };
  if (std::ranges::all_of(shown, is_plain)) return shown.starts_with('-') ? "./" + shown : shown;
  std::string quoted = "'";
  for (const char letter : shown) quoted += letter == '\'' ? "'\\''" : std::string(1, letter);
  return quoted + "'";
}

// Returns the first port from `usual` on that is free, and that no configuration in `folder` has.
uint16_t choose_port(uint16_t usual, const std::filesystem::path& folder) {
  std::ostringstream others;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored))
    if (entry.path().extension() == ".toml" && entry.path().stem() != "casbook" &&  // the example
        entry.is_regular_file(ignored))
      others << ' ' << std::ifstream(entry.path()).rdbuf();
  for (uint16_t port = usual; port < usual + kPortsTried; ++port) {
    const std::string end = ":" + std::to_string(port);
    if (others.str().find(end + '"') == std::string::npos && daemon::listen_at("127.0.0.1" + end))
      return port;
  }
  return usual;
}

Result<void> check_book_name(const std::string& book) {
  return daemon::check_config({.book = book, .journal = {.directory = kServiceJournals}});
}

Result<void> check_path_text(const std::string& option, const std::string& path) {
  if (Json::accept('"' + path + '"') && path.find('\\') == std::string::npos) return {};
  return base::bad_argument(option +
                            ": expected a path in UTF-8 without quotes or backslashes, got " +
                            base::quoted(path));
}

// --- one host

HostPlan plan_single_host(const InitArguments& arguments, const Common& common) {
  HostPlan plan{.book = arguments.book, .arena_directory = absolute_path(common.directory)};
  plan.book_memory_bytes = find_book_memory(plan.arena_directory);
  if (geteuid() == 0 && arguments.directory.empty()) {
    plan.files = kServiceFiles + plan.book;
    plan.journal_directory = kServiceJournals + plan.book;
    plan.is_for_service = journal::find_service_user_as_root().has_value();
  } else {
    plan.files = absolute_path(arguments.directory) / plan.book;
    plan.journal_directory = plan.files + ".journal";
  }
  const auto folder = std::filesystem::path(plan.files).parent_path();
  plan.metrics_port = choose_port(plan.metrics_port, folder);
  plan.gateway_port = choose_port(plan.gateway_port, folder);
  return plan;
}

Result<void> write_single_host(const HostPlan& plan) {
  if (auto text = check_path_text("--dir", plan.files); !text) return text;
  if (auto text = check_path_text("CASBOOK_DIR", plan.arena_directory); !text) return text;
  const auto logins = generate_logins();
  if (!logins) return logins.error();
  const auto service = plan.is_for_service ? journal::find_service_user_as_root() : std::nullopt;
  NewFiles files;
  if (auto added = files.add(plan.files + ".toml", format_config(plan), 0644); !added) return added;
  if (auto added = files.add(plan.files + ".users", logins->format_users_file(plan), 0600, service);
      !added)
    return added;
  if (auto added = logins->add_password_files(files, plan.files); !added) return added;
  // The marker of an earlier book keeps protecting it.
  if (auto added = files.add(plan.files + kMarkerEnding, "", 0644, service);
      !added && added.error().code != Code::file_exists)
    return added;
  if (const auto config = daemon::read_config(plan.files + ".toml"); !config) return config.error();
  if (service)
    if (auto made = journal::make_directory_for(kServiceJournals, service); !made) return made;
  if (auto made = files.make_parents(plan.journal_directory); !made) return made;
  if (auto on_disk = daemon::expect_disk(plan.journal_directory); !on_disk)
    return base::bad_argument(on_disk.error().detail + ". Choose another --dir");
  if (auto made = journal::make_directory_for(plan.journal_directory, service); !made) return made;
  files.keep();
  return {};
}

Json describe_single_host(const HostPlan& plan) {
  const std::string config = shell_word(plan.files + ".toml");
  const auto found = find_config_file(plan.book);
  const bool is_found = found && absolute_path(*found) == plan.files + ".toml";
  const std::string serve =
      "casbook serve " + (is_found ? shell_word(plan.book) : config) + " --background";
  const bool has_systemd = plan.is_for_service && access("/run/systemd/system", F_OK) == 0;
  Json said{{"config", plan.files + ".toml"},
            {"journal", plan.journal_directory},
            {"page", "http://127.0.0.1:" + std::to_string(plan.metrics_port) + "/ui"},
            {"gateway", "127.0.0.1:" + std::to_string(plan.gateway_port)},
            {"password_file", plan.files + kPayerEnding},
            {"admin_password_file", plan.files + kAdminEnding}};
  if (plan.is_for_service)
    said["note"] = "root and the members of the Unix group casbook can use the book";
  else if (plan.files.starts_with(kServiceFiles))
    said["note"] = "there is no user casbook, so these files are for a daemon that root runs";
  said["start_gateway"] = has_systemd ? "systemctl enable --now casbook-gateway@" + plan.book
                                      : "casbook gateway " + config;
  if (!has_systemd) said["start_both"] = serve + " --gateway";
  said["next"] = has_systemd ? "systemctl enable --now casbook@" + plan.book : serve;
  return said;
}

Result<Json> init_single_host(const InitArguments& arguments, const Common& common) {
  const HostPlan plan = plan_single_host(arguments, common);
  if (auto written = write_single_host(plan); !written) return written.error();
  if (std::error_code ignored; !std::filesystem::is_empty(plan.journal_directory, ignored))
    print_error("warning: " + plan.journal_directory +
                " is not empty. If it contains a journal, the daemon will serve that journal's "
                "book instead of creating a new one");
  return describe_single_host(plan);
}

// --- a cluster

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
  for (const HostPlan& plan : plans)
    hosts.push_back(
        {{config_name, format_config(plan)}, {book + ".users", logins->format_users_file(plan)}});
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

Json describe_new_cluster(const HostPlan& plan, const std::filesystem::path& folder) {
  Json said = describe_hosts(plan, folder);
  said["password_file"] = (folder / (plan.book + kPayerEnding)).string();
  said["admin_password_file"] = (folder / (plan.book + kAdminEnding)).string();
  return said;
}

// This is only a warning, because scripts of release 0.4 grow a host by editing these files.
void warn_of_existing_book(const std::string& book) {
  const auto file = find_config_file(book);
  if (!file || !file->ends_with(".toml")) return;
  print_error("warning: " + *file +
              " exists, but these files begin another, empty book. To keep a single host's book, "
              "delete them and add --grow " +
              *file);
}

Result<Json> init_new_cluster(HostPlan plan, const std::filesystem::path& folder) {
  plan.arena_directory = Common{}.directory;
  plan.journal_directory = kServiceJournals + plan.book;
  plan.files = kServiceFiles + plan.book;
  plan.is_for_service = true;
  plan.book_memory_bytes = find_book_memory(plan.arena_directory);
  std::vector<HostPlan> plans;
  for (plan.node = 1; plan.node <= plan.nodes.size(); ++plan.node) plans.push_back(plan);
  NewFiles files;
  if (auto added = add_new_cluster(files, folder, plans); !added) return added.error();
  files.keep();
  warn_of_existing_book(plan.book);
  Json said = describe_new_cluster(plan, folder);
  said["note"] =
      "copy each numbered directory to its host over a secure channel, and run the next "
      "command in it as root";
  said["next"] = "install -D -o casbook -g casbook -m 0600 -t /etc/casbook ./" + plan.book +
                 ".* && systemctl enable --now --no-block casbook@" + plan.book;
  return said;
}

Result<Json> init_grown_cluster(const HostPlan& plan, const std::filesystem::path& folder,
                                const std::string& config) {
  if (config.empty()) return base::bad_argument("--grow: expected a configuration file, got none");
  const auto found = find_config_file(config);
  if (!found) return found.error();
  const std::filesystem::path path = absolute_path(*found);
  if (auto text = check_path_text("--grow", path); !text) return text.error();
  const auto cluster = derive_cluster(path, plan);
  if (!cluster) return cluster.error();
  NewFiles files;
  if (auto added = add_hosts(files, folder, cluster->hosts, path.filename()); !added)
    return added.error();
  if (auto valid = check_host_configs(folder, plan.nodes.size(), path.filename()); !valid)
    return valid.error();
  files.keep();
  for (const std::string& warning : cluster->warnings) print_error("warning: " + warning);
  Json said = describe_hosts(plan, folder);
  said["note"] = "install the files of each numbered directory in " + path.parent_path().string() +
                 " on its host, for the daemon's user. Start the other hosts' daemons, and run the "
                 "next command here";
  said["next"] = "casbook cluster grow " + shell_word(path);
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

// --- a cluster on this machine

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
    return errno == EEXIST ? base::error_of(Code::file_exists, path)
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
  said["next"] = "for n in 1 2 3; do casbook serve " + shell_word(folder) + "/$n/" + book +
                 ".toml --background --gateway; done";
  return said;
}

Result<Json> write_files(const InitArguments& arguments, const Common& common) {
  if (arguments.nodes.empty() && !arguments.is_local) return init_single_host(arguments, common);
  if (auto linked = raft::expect_libraft(); !linked) return linked.error();
  const auto folder = absolute_path(arguments.directory) / (arguments.book + "-hosts");
  if (arguments.is_local) return init_local_cluster(arguments.book, folder, common);
  return init_cluster(arguments, folder);
}

ExitCode initialise(const InitArguments& arguments, const Common& common) {
  if (auto named = check_book_name(arguments.book); !named) return refuse(common, named.error());
  const auto said = write_files(arguments, common);
  if (!said) return refuse(common, said.error());
  print_object(*said, common.json);
  return ExitCode::done;
}

}  // namespace

void add_init_command(Menu& menu) {
  auto arguments = std::make_shared<InitArguments>();
  CLI::App& command = menu.plain_command(menu.root(), kInitText, [arguments](const Common& common) {
    return initialise(*arguments, common);
  });
  command.add_option("NAME", arguments->book, "Name of the book")->required()->type_name("");
  command.add_option("--dir", arguments->directory, "Write all files to this directory")
      ->type_name("DIR");
  CLI::Option* const nodes =
      command
          .add_option("--nodes", arguments->nodes,
                      "Names or IP addresses of three or five hosts (default port: 7400)")
          ->type_name("A,B,C")
          ->delimiter(',')
          ->allow_extra_args(false);
  command
      .add_flag("--public-gateway", arguments->is_gateway_public,
                "Let each gateway also listen on its host's address")
      ->needs(nodes);
  command
      .add_option_function<std::string>(
          "--grow", [arguments](const std::string& text) { arguments->grown_config = text; },
          "Keep the book and settings of this single host's configuration")
      ->type_name("CONFIG")
      ->needs(nodes);
  command
      .add_flag("--local", arguments->is_local, "Write a cluster of three hosts on this machine")
      ->excludes(nodes);
}

}  // namespace casbook::cli
