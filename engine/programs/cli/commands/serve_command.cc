// serve: the daemon that keeps a book durable, in the foreground.
#include <csignal>

#include <sys/wait.h>

#include "api/book_impl.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/background.h"
#include "cli/config_file.h"
#include "cli/gateway_process.h"
#include "cli/trouble_json.h"
#include "daemon/daemon.h"
#include "daemon/host_check.h"
#include "daemon/metrics/gateway_status.h"
#include "daemon/runtime/members_file.h"
#include "maintenance/host/memory_defaults.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/upkeep/kept_limits.h"
#include "raft/libraft.h"
#include "support/service_manager.h"

namespace casbook::cli {

namespace {

constexpr CommandText kServeText{
    "serve", "Run the daemon that makes a book durable",
    "The daemon writes the journal and the checkpoints. Pass the configuration file\n"
    "that casbook init has written, or a name that stands for NAME.toml in the\n"
    "current directory or in /etc/casbook. If the book is in shared memory, the\n"
    "daemon resumes serving it. Otherwise it recovers the book from the journal. It\n"
    "begins a new book only after casbook init or casbook format, and refuses a\n"
    "journal that has lost payments. On SIGTERM or SIGINT, it stops accepting\n"
    "payments, syncs the journal, writes a checkpoint and exits with status 0.\n"
    "\n"
    "Instead of a file, you can pass --book and --dir. Here, --dir is the journal\n"
    "directory, which must be on a disk. The book itself is stored in /dev/shm, or in\n"
    "--shm. The limits apply only when a book is created. An existing or recovered\n"
    "book keeps its own. Accounts, ledgers, leases and holds grow by themselves.\n"
    "\n"
    "With systemd, use systemctl start casbook@NAME. Without it, use --background,\n"
    "which returns when the book is ready, and later casbook stop. The daemon and the\n"
    "gateway then log to files next to the journal directory, which are not rotated.\n"
    "\n"
    "Examples:\n"
    "  casbook serve demo --background --gateway\n"
    "  casbook serve --book demo --dir /srv/demo\n"
    "  casbook serve /etc/casbook/demo.toml"};

struct ServeArguments {
  std::string file;
  daemon::Config config;
  std::string shm;
  uint64_t sessions = CreateOptions{}.sessions;
  bool only_checks = false;
  bool is_in_background = false;
  bool has_gateway = false;
};

void warn_of_kept_limits(const daemon::Config& config) {
  const auto book = Book::observe(config.book, config.create.directory);
  if (!book) return;
  if (config.memory_bytes_max < book->status().bytes)
    print_error("warning: arena.memory_max is less than the book has already, so no table can grow");
  for (const auto& limit : daemon::list_kept_limits(config, *BookAccess::core_of(*book)->mapping))
    print_error("warning: " + limit.key + " = " + limit.configured +
                " has no effect, because the book has " + limit.kept + ". " + limit.hint);
}

// A host that joins lists the members that it may ask, which need not be all of them.
void warn_of_kept_members(const daemon::Config& config) {
  const auto members = daemon::read_members_file(config.create.directory, config.book);
  if (!members || !config.cluster.is_set() || config.cluster.is_joining) return;
  const auto is_member = [&](const auto& node) { return members->contains(node.id); };
  const auto& nodes = config.cluster.nodes;
  if (nodes.size() != members->size() || !std::ranges::all_of(nodes, is_member))
    print_error(
        "warning: cluster.nodes differs from the members, and editing it does not change them. "
        "Run casbook cluster add or casbook cluster remove, or correct the key");
}

void warn_of_deleted_keys(const daemon::Config& config) {
  for (const auto& [key, reason] : config.deleted_keys)
    print_error("warning: " + std::string(key) + " has no effect. " + std::string(reason) +
                ". Remove the key");
}

// Names every problem; the exit code is that of the first.
ExitCode check_host(const std::string& file, const daemon::Config& config, const Common& common) {
  std::vector<Error> problems = daemon::check_host(config);
  if (config.has_gateway)
    if (const auto checked = check_gateway_config(file); !checked) problems.push_back(checked.error());
  warn_of_kept_limits(config);
  warn_of_kept_members(config);
  warn_of_deleted_keys(config);
  if (problems.empty()) {
    (void)print("no problems found: this host can serve " + config.book + "\n");
    return ExitCode::done;
  }
  const ExitCode code = refuse(common, problems.front());
  for (const Error& problem : std::span(problems).subspan(1)) (void)refuse(common, problem);
  return code;
}

ExitCode serve_in_foreground(const daemon::Config& config, const Common& common) {
  if (auto served = daemon::serve(config); !served) return refuse(common, served.error());
  return ExitCode::done;
}

// `gateway_file` is empty if no gateway is to be started. Either both programs start or neither.
ExitCode serve_in_background(const std::string& gateway_file, const daemon::Config& config, const Common& common) {
  if (!gateway_file.empty())
    if (const auto checked = check_gateway_config(gateway_file); !checked) return refuse(common, checked.error());
  const std::string log = name_log_file(config.journal.directory, ".log");
  const auto run = [&](int ready_pipe) {
    daemon::report_ready_to(ready_pipe);
    return static_cast<int>(serve_in_foreground(config, {.directory = common.directory}));
  };
  const auto pid = start_in_background({.name = "daemon", .log = log, .run = run});
  if (!pid) return refuse(common, pid.error());
  Json said{{"started", config.book}, {"pid", *pid}, {"log", log}};
  // A gateway that is running has outlasted the daemon's restart.
  if (!gateway_file.empty() && daemon::read_gateway_statuses(config.create.directory, config.book).empty()) {
    const auto gateway = start_background_gateway(gateway_file, config, {});
    if (!gateway && gateway.error().code != Code::wait_timeout && kill(*pid, SIGTERM) == 0) {
      waitpid(*pid, nullptr, 0);
      print_error("the daemon was stopped again, because the gateway did not start");
    }
    if (!gateway) return refuse(common, gateway.error());
    said["gateway_pid"] = (*gateway)["pid"];
    said["gateway_log"] = (*gateway)["log"];
  }
  warn_of_kept_limits(config);
  add_troubles(config.book, {.directory = config.create.directory, .json = common.json}, said);
  print_object(said, common.json);
  return ExitCode::done;
}

ExitCode serve(const ServeArguments& arguments, const Common& common) {
  // From here on a stop that is asked for is a stop, also while the book is not open yet. A command
  // that only waits for its daemon ends at a signal, as usual.
  std::optional<daemon::StopSignal> no_sudden_end;
  if (!arguments.is_in_background) no_sudden_end.emplace();
  daemon::Config config = arguments.config;
  std::string file;
  if (!arguments.file.empty()) {
    const auto found = find_config_file(arguments.file);
    auto read = found ? daemon::read_config(*found) : found.error();
    if (!read) return refuse(common, read.error());
    file = *found;
    config = std::move(*read);
  } else {
    config.create.directory = arguments.shm.empty() ? common.directory : arguments.shm;
    config.create.sessions =
        static_cast<uint32_t>(std::min<uint64_t>(arguments.sessions, UINT32_MAX));
    daemon::complete_memory_max(config);
    if (config.book.empty() || config.journal.directory.empty())
      return refuse_usage(common, "expected the name of a book, CONFIG.toml, or --book NAME and --dir DIR");
    if (auto checked = daemon::check_config(config); !checked)
      return refuse(common, checked.error());
  }
  if (config.cluster.is_set())
    if (auto linked = raft::expect_libraft(); !linked) return refuse(common, linked.error());
  if (arguments.has_gateway && !config.has_gateway)
    return refuse_usage(common, "--gateway: expected a configuration file with a table [gateway]");
  if (arguments.only_checks) return check_host(file, config, common);
  if (arguments.is_in_background) return serve_in_background(arguments.has_gateway ? file : "", config, common);
  return serve_in_foreground(config, common);
}

}  // namespace

void add_serve_command(Menu& menu) {
  auto arguments = std::make_shared<ServeArguments>();
  CLI::App& command =
      menu.plain_command(menu.root(), kServeText,
                         [arguments](const Common& common) { return serve(*arguments, common); });
  CLI::Option* file =
      command.add_option("CONFIG", arguments->file, "Name of the book, or path of its configuration file")
          ->type_name("");
  command.add_flag("--check", arguments->only_checks,
                   "Report problems that would prevent a start, and exit");
  command
      .add_flag("--background", arguments->is_in_background,
                "Start the daemon in the background, and return when it is ready")
      ->excludes("--check");
  command.add_flag("--gateway", arguments->has_gateway, "Also start the gateway in the background")
      ->needs("--background");
  daemon::Config& config = arguments->config;
  CreateOptions& create = config.create;
  const auto add = [&](CLI::Option* option) {
    option->excludes(file)->group("Options for a book without a configuration file");
  };
  const auto add_limit = [&](const char* name, uint64_t& limit, const char* purpose) {
    CLI::Option* option = add_whole_number(command, name, limit, purpose);
    option->default_str(std::to_string(limit));
    add(option);
  };
  add(command.add_option("--book", config.book, "Name of the book")->type_name("NAME"));
  add(command.add_option("--dir", config.journal.directory, "Directory of the journal")
          ->type_name("DIR"));
  add(command.add_flag("--in-memory", config.journal.in_memory,
                       "For tests only: allow --dir in memory, where nothing is durable"));
  add(command.add_option("--shm", arguments->shm, "Shared-memory directory that contains the book")
          ->type_name("DIR")
          ->default_str("/dev/shm"));
  add_limit("--accounts", create.accounts, "Initial capacity for accounts");
  add_limit("--payments", create.payments,
            "Maximum payment IDs in memory");
  add_limit("--leases", create.leases, "Initial capacity for leases held at the same time");
  add_limit("--holds", create.holds,
            "Initial holds and refunded payments (0: one per 40 payments)");
  add_limit("--records", create.records, "Minimum number of recent records to keep in memory");
  add_limit("--sessions", arguments->sessions,
            "Maximum number of open sessions across all processes");
}

}  // namespace casbook::cli
