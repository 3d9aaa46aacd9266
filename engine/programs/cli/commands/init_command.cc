// init: the files of a new deployment, on one host or on a cluster.
#include <filesystem>
#include <fstream>

#include <sodium.h>

#include "base/error.h"
#include "base/file_rights.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/new_files.h"
#include "cli/recommended_config.h"
#include "gateway/protocol/passwords.h"
#include "maintenance/host/config.h"
#include "maintenance/host/journal_place.h"
#include "raft/libraft.h"
#include "support/listen_address.h"
#include "transport/key_file.h"
#include "transport/member_address.h"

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
    "cluster, including the cluster's secret key. To try a cluster on one machine, see\n"
    "getting-started.md in the manual instead.\n"
    "\n"
    "Examples:\n"
    "  casbook init shop\n"
    "  casbook init shop --dir /srv/shop\n"
    "  casbook init shop --nodes 10.0.0.1,10.0.0.2,10.0.0.3"};

constexpr const char* kServiceJournals = "/var/lib/casbook/";
constexpr uint16_t kClusterPort = 7400;
constexpr uint16_t kPortsTried = 100;

struct InitArguments {
  std::string book, directory;
  std::vector<std::string> nodes;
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

// Creates the cluster's key in `path`, and returns the text of that file.
Result<std::string> add_key_file(NewFiles& files, const std::string& path) {
  if (auto made = files.make_parents(path); !made) return made.error();
  if (const auto keys = transport::write_new_key(path); !keys) return keys.error();
  files.adopt(path);
  std::string line;
  if (std::getline(std::ifstream(path), line)) return line + "\n";
  return base::error_of(Code::io_error, "cannot read " + path);
}

Result<void> write_cluster(HostPlan plan, const std::filesystem::path& folder) {
  const auto logins = generate_logins();
  if (!logins) return logins.error();
  NewFiles files;
  const auto key = add_key_file(files, folder / "1" / (plan.book + ".key"));
  if (!key) return key.error();
  for (plan.node = 1; plan.node <= plan.nodes.size(); ++plan.node) {
    const std::string stem = folder / std::to_string(plan.node) / plan.book;
    if (plan.node != 1)
      if (auto added = files.add(stem + ".key", *key, 0600); !added) return added;
    if (auto added = files.add(stem + ".users", logins->format_users_file(plan), 0600); !added)
      return added;
    if (auto added = files.add(stem + ".toml", format_config(plan), 0644); !added) return added;
    // The file names the service's user and group, which only the cluster's hosts need to have.
    if (!base::parse_user("casbook") || !base::parse_group("casbook")) continue;
    if (const auto config = daemon::read_config(stem + ".toml"); !config) return config.error();
  }
  if (auto added = logins->add_password_files(files, folder / plan.book); !added) return added;
  files.keep();
  return {};
}

Result<Json> init_cluster(const InitArguments& arguments) {
  if (auto linked = raft::expect_libraft(); !linked) return linked.error();
  const auto nodes = parse_nodes(arguments.nodes);
  if (!nodes) return nodes.error();
  const std::string& book = arguments.book;
  const HostPlan plan{.book = book,
                      .arena_directory = Common{}.directory,
                      .journal_directory = kServiceJournals + book,
                      .files = kServiceFiles + book,
                      .is_for_service = true,
                      .nodes = *nodes,
                      .book_memory_bytes = find_book_memory(Common{}.directory)};
  const auto folder = absolute_path(arguments.directory) / (book + "-hosts");
  if (auto written = write_cluster(plan, folder); !written) return written.error();
  Json said = Json::object();
  for (size_t node = 1; node <= nodes->size(); ++node)
    said["host_" + std::to_string(node)] = (*nodes)[node - 1];
  said["directory"] = folder.string();
  said["password_file"] = (folder / (book + kPayerEnding)).string();
  said["admin_password_file"] = (folder / (book + kAdminEnding)).string();
  said["note"] =
      "copy each numbered directory to its host over a secure channel, and run the next "
      "command in it as root";
  said["next"] = "install -D -o casbook -g casbook -m 0600 -t /etc/casbook ./" + book +
                 ".* && systemctl enable --now --no-block casbook@" + book;
  return said;
}

ExitCode initialise(const InitArguments& arguments, const Common& common) {
  if (auto named = check_book_name(arguments.book); !named) return refuse(common, named.error());
  const auto said =
      arguments.nodes.empty() ? init_single_host(arguments, common) : init_cluster(arguments);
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
  command
      .add_option("--nodes", arguments->nodes,
                  "Names or IP addresses of three or five hosts (default port: 7400)")
      ->type_name("A,B,C")
      ->delimiter(',')
      ->allow_extra_args(false);
}

}  // namespace casbook::cli
