// format: the one step that lets a daemon begin a new book.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/init/init_files.h"
#include "maintenance/host/formatting.h"
#include "maintenance/host/journal_advice.h"
#include "maintenance/host/mounts.h"

namespace casbook::cli {

namespace {

constexpr CommandText kFormatText{
    "format", "Let the daemon begin a new, empty book",
    "A daemon never begins a book in place of a missing journal, because that book\n"
    "would pay old IDs again. Run this command once before the first start, on each\n"
    "founding host of a cluster, or for a configuration that you have written. Never\n"
    "put it into a script that runs at every start. casbook init formats a single\n"
    "host itself, and a host that joins a cluster needs no format.\n"
    "\n"
    "The book gets the limits that are configured at its first start. The command\n"
    "refuses a directory that has a journal, and a host that has had one.\n"
    "\n"
    "Examples:\n"
    "  casbook format /etc/casbook/demo.toml\n"
    "  casbook format --book demo --dir /srv/demo"};

struct FormatArguments {
  std::string file;
  daemon::Config config;
  daemon::FormatOptions options;
};

Result<daemon::Config> find_formatted_host(const FormatArguments& arguments) {
  if (arguments.file.empty()) {
    if (auto checked = daemon::check_config(arguments.config); !checked) return checked.error();
    return arguments.config;
  }
  const auto found = find_config_file(arguments.file);
  return found ? daemon::read_config(*found) : found.error();
}

// What root formats for the installed service belongs to the service's user.
Result<void> format_host(const daemon::Config& config, daemon::FormatOptions options) {
  const bool is_in_service_directory =
      daemon::resolve_path(config.journal.directory).starts_with(kServiceJournals);
  if (is_in_service_directory || config.file.starts_with(kServiceFiles))
    options.owner = journal::find_service_user_as_root();
  if (options.owner && is_in_service_directory)
    if (auto made = journal::make_directory_for(kServiceJournals, options.owner); !made)
      return made;
  return daemon::format_journal(config, options);
}

ExitCode run_format(const FormatArguments& arguments, const Common& common) {
  if (arguments.file.empty() &&
      (arguments.config.book.empty() || arguments.config.journal.directory.empty()))
    return refuse_usage(common,
                        "expected the name of a book, CONFIG.toml, or --book NAME and --dir DIR");
  const auto config = find_formatted_host(arguments);
  if (!config) return refuse(common, config.error());
  if (const auto done = format_host(*config, arguments.options); !done)
    return refuse(common, done.error());
  print_object({{"formatted", config->book},
                {"journal", config->journal.directory},
                {"next", daemon::spell_host_command("serve", *config)}},
               common.json);
  return ExitCode::done;
}

}  // namespace

void add_format_command(Menu& menu) {
  auto arguments = std::make_shared<FormatArguments>();
  CLI::App& command = menu.plain_command(
      menu.root(), kFormatText,
      [arguments](const Common& common) { return run_format(*arguments, common); });
  CLI::Option* const file = command
                                .add_option("CONFIG", arguments->file,
                                            "Name of the book, or path of its configuration file")
                                ->type_name("");
  command.add_flag("--forget-lost-book", arguments->options.forgets_lost_book,
                   "Begin anew on a host whose journal is gone, and pay its IDs again");
  const auto add = [&](CLI::Option* option) {
    option->excludes(file)->group("Options for a book without a configuration file");
  };
  daemon::Config& config = arguments->config;
  add(command.add_option("--book", config.book, "Name of the book")->type_name("NAME"));
  add(command.add_option("--dir", config.journal.directory, "Directory of the journal")
          ->type_name("DIR"));
  add(command.add_flag("--in-memory", config.journal.in_memory,
                       "For tests only: allow --dir in memory, where nothing is durable"));
}

}  // namespace casbook::cli
