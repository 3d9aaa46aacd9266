// init: the files of a new deployment, on one host or on a cluster.
#include <filesystem>

#include "base/error.h"
#include "base/shell_word.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/init/init_cluster.h"
#include "maintenance/host/config.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/memory_defaults.h"

namespace casbook::cli {

namespace {

constexpr CommandText kInitText{
    "init", "Write the configuration for a new durable book",
    "The configuration enables a journal with an archive. It puts the status page and\n"
    "the gateway on the loopback interface. The gateway gets two users with random\n"
    "passwords: default may pay, and admin may open and change accounts.\n"
    "The command also formats the journal's directory, as casbook format does.\n"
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
    "then use TLS, with each host's own certificate from a new authority.\n"
    "\n"
    "Such a cluster begins with an empty book, after casbook format on each host. To\n"
    "keep the book of a single host, run the command there with --grow, and list that\n"
    "host first. All hosts then get its settings, paths and users. Install the files,\n"
    "and run casbook cluster grow.\n"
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

Result<void> check_book_name(const std::string& book) {
  return daemon::check_config({.book = book, .journal = {.directory = kServiceJournals}});
}

HostPlan plan_single_host(const InitArguments& arguments, const Common& common) {
  HostPlan plan{.book = arguments.book, .arena_directory = absolute_path(common.directory)};
  plan.book_memory_bytes = daemon::find_book_memory(plan.arena_directory);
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
  const auto config = daemon::read_config(plan.files + ".toml");
  if (!config) return config.error();
  if (service)
    if (auto made = journal::make_directory_for(kServiceJournals, service); !made) return made;
  if (auto made = files.make_parents(plan.journal_directory); !made) return made;
  if (auto on_disk = daemon::expect_disk(plan.journal_directory); !on_disk)
    return base::bad_argument(on_disk.error().detail + ". Choose another --dir");
  if (auto made = journal::make_directory_for(plan.journal_directory, service); !made) return made;
  // The configuration of an earlier book may be written again, to serve or to restore that book.
  if (auto formatted = daemon::format_journal(*config); !formatted) {
    if (formatted.error().code != Code::book_exists) return formatted;
    print_error("warning: these files do not begin a new book, because " +
                formatted.error().detail);
  }
  files.keep();
  return {};
}

Json describe_single_host(const HostPlan& plan) {
  const std::string config = short_shell_path(plan.files + ".toml");
  const auto found = find_config_file(plan.book);
  const bool is_found = found && absolute_path(*found) == plan.files + ".toml";
  const std::string serve =
      "casbook serve " + (is_found ? short_shell_path(plan.book) : config) + " --background";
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
  return describe_single_host(plan);
}

// A new cluster under the name of a book that exists would pay that book's IDs again.
Result<void> expect_no_book(const std::string& book) {
  const std::string here = book + ".toml";
  for (const std::string& file : {here, kServiceFiles + here})
    if (access(file.c_str(), F_OK) == 0)
      return base::error_of(Code::book_exists,
                            file +
                                " exists, and a new cluster would begin another, empty book. To "
                                "keep a single host's book, add --grow " +
                                base::shell_path(file) + ". Otherwise choose another name");
  return {};
}

Result<void> format_local_hosts(const std::string& book, const std::filesystem::path& folder) {
  for (const char* node : {"1", "2", "3"}) {
    const auto config = daemon::read_config(folder / node / (book + ".toml"));
    if (!config) return config.error();
    if (auto formatted = daemon::format_journal(*config); !formatted) return formatted;
  }
  return {};
}

Result<Json> write_files(const InitArguments& arguments, const Common& common) {
  if (arguments.nodes.empty() && !arguments.is_local) return init_single_host(arguments, common);
  if (!arguments.is_local && !arguments.grown_config)
    if (auto absent = expect_no_book(arguments.book); !absent) return absent.error();
  auto said = write_cluster_files(arguments, common);
  if (!said || !arguments.is_local) return said;
  const auto formatted = format_local_hosts(arguments.book, said->value("directory", ""));
  return formatted ? said : formatted.error();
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
