// serve: the daemon that keeps a book durable, in the foreground.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/background.h"
#include "cli/trouble_json.h"
#include "daemon/daemon.h"
#include "daemon/host_check.h"
#include "daemon/runtime/stop_signal.h"

namespace casbook::cli {

namespace {

constexpr CommandText kServeText{
    "serve", "Keep a book durable: journal, checkpoints, recovery",
    "With a configuration file, or with --book and --dir and defaults. A book that is not there "
    "is\n"
    "created; one that the host has lost is recovered from the journal; one that is there is\n"
    "resumed. SIGTERM or SIGINT closes the book, syncs, takes a checkpoint and ends with 0.\n"
    "\n"
    "--dir is the directory of journal and checkpoints, on a disk. The book itself lies in\n"
    "/dev/shm, or in --shm. The limits are those of a book that is created now; one that is there\n"
    "or recovered keeps its own.\n"
    "\n"
    "--background is for a host without systemd. It returns when the book is served, and prints\n"
    "the daemon's process id. The events go to a file beside the journal, which is not rotated.\n"
    "\n"
    "Examples:\n"
    "  casbook serve --book demo --dir /var/lib/casbook/demo\n"
    "  casbook serve --book demo --dir /srv/demo --accounts 100000 --payments 1000000\n"
    "  casbook serve /etc/casbook/demo.toml"};

struct ServeArguments {
  std::string file;
  daemon::Config config;
  std::string shm;
  uint64_t sessions = CreateOptions{}.sessions;
  bool only_checks = false;
  bool is_in_background = false;
};

// Names every problem; the exit code is that of the first.
ExitCode check_host(const daemon::Config& config, const Common& common) {
  const std::vector<Error> problems = daemon::check_host(config);
  if (problems.empty()) {
    (void)print("nothing found: this host can serve " + config.book + "\n");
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

ExitCode serve_in_background(const daemon::Config& config, const Common& common) {
  std::string log = config.journal.directory;
  while (log.ends_with('/')) log.pop_back();
  log += ".log";
  const auto pid = start_in_background(
      log, [&] { return static_cast<int>(serve_in_foreground(config, {.directory = common.directory})); });
  if (!pid) return refuse(common, pid.error());
  Json said{{"started", config.book}, {"pid", *pid}, {"log", log}};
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
  if (!arguments.file.empty()) {
    auto read = daemon::read_config(arguments.file);
    if (!read) return refuse(common, read.error());
    config = std::move(*read);
  } else {
    config.create.directory = arguments.shm.empty() ? common.directory : arguments.shm;
    config.create.sessions =
        static_cast<uint32_t>(std::min<uint64_t>(arguments.sessions, UINT32_MAX));
    if (config.book.empty() || config.journal.directory.empty())
      return refuse_usage(common, "expected CONFIG.toml, or --book NAME and --dir DIR");
    if (auto checked = daemon::check_config(config); !checked)
      return refuse(common, checked.error());
  }
  if (arguments.only_checks) return check_host(config, common);
  if (arguments.is_in_background) return serve_in_background(config, common);
  return serve_in_foreground(config, common);
}

}  // namespace

void add_serve_command(Menu& menu) {
  auto arguments = std::make_shared<ServeArguments>();
  CLI::App& command =
      menu.plain_command(menu.root(), kServeText,
                         [arguments](const Common& common) { return serve(*arguments, common); });
  CLI::Option* file =
      command.add_option("CONFIG", arguments->file, "A configuration file")->type_name("");
  command.add_flag("--check", arguments->only_checks,
                   "Serve nothing: name what would keep this host from it");
  command
      .add_flag("--background", arguments->is_in_background,
                "Leave the daemon running, and return when it serves")
      ->excludes("--check");
  daemon::Config& config = arguments->config;
  CreateOptions& create = config.create;
  const auto add = [&](CLI::Option* option) { option->excludes(file); };
  const auto add_limit = [&](const char* name, uint64_t& limit, const char* purpose) {
    CLI::Option* option = add_whole_number(command, name, limit, purpose);
    option->default_str(std::to_string(limit));
    add(option);
  };
  add(command.add_option("--book", config.book, "Name of the book")->type_name("NAME"));
  add(command.add_option("--dir", config.journal.directory, "Directory of the journal")
          ->type_name("DIR"));
  add(command.add_flag("--in-memory", config.journal.in_memory,
                       "For tests: take a --dir in memory, where nothing is durable"));
  add(command.add_flag("--archive", config.journal.archive,
                       "Keep all records, compressed, in DIR/archive: for statements"));
  add(command.add_option("--shm", arguments->shm, "Directory of the book itself")
          ->type_name("DIR")
          ->default_str("/dev/shm"));
  add_limit("--accounts", create.accounts, "Accounts it can hold");
  add_limit("--payments", create.payments, "Payment ids kept within the window");
  CLI::Option* window =
      add_duration(command, "--window", create.window, "How long a payment id keeps its answer");
  window->default_str("24h");
  add(window);
  add_limit("--leases", create.leases, "Leases held at one time");
  add_limit("--holds", create.holds, "Holds and refunded payments; 0: one for 40 payments");
  add_limit("--records", create.records, "Records kept in the ring, at least");
  add_limit("--sessions", arguments->sessions, "Sessions at one time, over all processes");
}

}  // namespace casbook::cli
