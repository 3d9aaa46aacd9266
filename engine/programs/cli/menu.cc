#include "cli/menu.h"

#include <algorithm>

#include "cli/answers.h"
#include "cli/command_tree.h"
#include "cli/config_file.h"
#include "cli/gateway_urls.h"
#include "cli/mistyped.h"
#include "shared/output.h"
#include "shared/progress_ticker.h"

namespace casbook::cli {

namespace {

// The manual page makes a section of each paragraph, with the first line as its title.
constexpr const char* kRootFooter =
    "Exit status:\n"
    "  0  The command succeeded, or repeated an earlier success. Its result is durable\n"
    "     if the book has a journal, unless you pass --memory.\n"
    "  1  The book declined the request, or a check found a problem.\n"
    "  2  An argument or an input file is invalid.\n"
    "  3  The environment failed, as with a missing book or a full disk.\n"
    "  4  The outcome is unknown or not durable. Never use another payment ID for it.\n"
    "\n"
    "Books:\n"
    "  BOOK is the name of a book on this host, or the path of its configuration file.\n"
    "\n"
    "Gateways:\n"
    "  The commands that pay and read take a gateway's URL in place of BOOK:\n"
    "  redis://[USER@]HOST[:PORT][,HOST[:PORT]]..., the same with rediss:// for TLS,\n"
    "  or unix://[USER@]/PATH. The password is read from REDISCLI_AUTH. For TLS, the\n"
    "  variables CASBOOK_TLS_CA, CASBOOK_TLS_CERT and CASBOOK_TLS_KEY name PEM files.\n"
    "\n"
    "Environment:\n"
    "  CASBOOK_DIR  The directory that contains the books, instead of /dev/shm.\n"
    "               It never sets the directory of a journal.\n"
    "\n"
    "Example:\n"
    "  casbook init demo       # then run the command that it prints as \"next\"\n"
    "  casbook ledger open demo CZK --scale 2\n"
    "  casbook account open demo bank --ledger CZK --min-available none\n"
    "  casbook account open demo alice --ledger CZK\n"
    "  casbook pay demo --id 1 --debit bank --credit alice --amount 100.50\n"
    "  casbook balance demo alice";

// Lists the top-level commands under their tasks.
class TaskFormatter : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (app->get_parent()) return Formatter::make_subcommands(app, mode);
    std::string text;
    for (const TaskGroup& task : list_task_groups(*app)) {
      text += "\n" + task.title + ":\n";
      for (const CLI::App* command : task.commands) text += make_subcommand(command);
    }
    return text;
  }
};

// The subcommand that was named, for its help and its usage line.
const CLI::App* innermost(const CLI::App* app) {
  while (!app->get_subcommands().empty()) app = app->get_subcommands().front();
  return app;
}

ExitCode exit_code_of_usage(const CLI::App& command) {
  return full_name(command) == "casbook lease run" ? ExitCode::lease_not_got : ExitCode::usage;
}

// The other commands end at once, run until they are stopped, or ask a question.
bool may_take_long(const CLI::App& command) {
  constexpr std::string_view kLongCommands[] = {
      "account", "apply",   "audit",  "backup",  "balance",   "checkpoint",
      "cluster", "create",  "file",   "fsck",    "history",   "journal",
      "payment", "restore", "resize", "upgrade", "statement", "stop"};
  const CLI::App* top = &command;
  while (top->get_parent()->get_parent()) top = top->get_parent();
  return std::ranges::count(kLongCommands, top->get_name()) != 0;
}

ExitCode print_help(const CLI::App& root, const std::vector<std::string>& words) {
  const CLI::App* command = &root;
  for (const std::string& word : words) {
    const auto below = list_subcommands(*command);
    const auto found = std::ranges::find(below, word, &CLI::App::get_name);
    if (found == below.end()) {
      print_error(explain_unknown_word(*command, word));
      return ExitCode::usage;
    }
    command = *found;
  }
  print(command->get_formatter()->make_help(command, full_name(*command),
                                            CLI::AppFormatMode::Normal));
  return ExitCode::done;
}

}  // namespace

bool is_bracketed(std::string_view word) { return word.starts_with('[') && word.ends_with(']'); }

Menu::Menu() : app_("casbook: a payments ledger in shared memory", "casbook") {
  if (const char* directory = std::getenv("CASBOOK_DIR"); directory && *directory)
    common_.directory = directory;
  app_.require_subcommand(1);
  app_.add_flag("--json", common_.json, "Print one JSON object per line");
  app_.footer(kRootFooter);
  app_.set_version_flag("--version", CASBOOK_VERSION);
  app_.add_option("--dir", common_.directory, "Shared-memory directory that contains the books")
      ->type_name("DIR")
      ->capture_default_str();
  app_.formatter(std::make_shared<TaskFormatter>());
  app_.get_formatter()->column_width(34);
}

CLI::App& Menu::group(const char* name, const char* purpose) {
  CLI::App* added = app_.add_subcommand(name, purpose);
  added->require_subcommand(1);
  added->footer("");
  added->add_flag("--json", common_.json)->group("");
  return *added;
}

CLI::App& Menu::command(CLI::App& parent, const CommandText& text, Action action) {
  CLI::App& added = plain_command(parent, text, std::move(action));
  added.add_option("--dir", common_.directory, "Shared-memory directory that contains the books")
      ->type_name("DIR")
      ->capture_default_str();
  return added;
}

CLI::App& Menu::plain_command(CLI::App& parent, const CommandText& text, Action action) {
  CLI::App* added = parent.add_subcommand(text.name, text.purpose);
  added->footer(text.more);
  added->add_flag("--json", common_.json, "Print one JSON object per line");
  added->callback([this, action = std::move(action)] { chosen_ = action; });
  return *added;
}

ExitCode Menu::explain(const CLI::ParseError& error) {
  if (error.get_exit_code() == 0) {  // --help, --version
    app_.exit(error);
    return ExitCode::done;
  }
  const CLI::App* app = innermost(&app_);
  // CLI11 reports what is missing before the mistyped word that was meant for it.
  std::string message = error.what();
  for (const CLI::App* level = app; level; level = level->get_parent())
    if (const auto unknown = level->remaining(); !unknown.empty() && unknown.front() != "--")
      message = explain_unknown_word(*level, unknown.front());
  print_error(hide_credentials(message));
  print_error("see " + full_name(*app) + " --help");
  return exit_code_of_usage(*app);
}

// Replaces a configuration file in the argument BOOK by its book and that book's directory. A name
// gets the directory of its configuration, unless the caller has chosen one.
Result<void> Menu::resolve_book() {
  CLI::App* command = &app_;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  CLI::Option* const option = command->get_option_no_throw("BOOK");
  const std::string& name = command->get_name();
  // The book of `create` does not exist yet, and the other two commands read the file themselves.
  if (!option || option->empty() || name == "create" || name == "gateway" || name == "stop")
    return {};
  const auto place = locate_book(option->results().front(), common_.directory);
  if (!place) return place.error();
  if (place->name == option->results().front()) {
    const CLI::Option* const own = command->get_option_no_throw("--dir");
    const bool is_given = !own || !own->empty() || app_.count("--dir") != 0;
    if (is_given || common_.directory != Common{}.directory) return {};
    auto directory = find_book_directory(place->name, common_.directory);
    if (!directory) return directory.error();
    common_.directory = std::move(*directory);
    return {};
  }
  common_.directory = place->directory;
  // `upgrade` also needs the file, which names the journal.
  if (CLI::Option* const config = command->get_option_no_throw("--config"); name == "upgrade" && config && config->empty())
    config->add_result(option->results().front())->run_callback();
  option->clear();
  option->add_result(place->name)->run_callback();
  return {};
}

ExitCode Menu::run(int argc, const char* const* argv) {
  describe_gateway_urls(app_);
  std::optional<CLI::ParseError> unparsed;
  try {
    app_.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    unparsed = error;
  }
  const CLI::App& command = *innermost(&app_);
  if (const auto whole = expect_option_values(command, {argv + 1, argv + argc}); !whole) {
    print_error(whole.error().detail);
    return exit_code_of_usage(command);
  }
  if (unparsed) return explain(*unparsed);
  if (const auto usable = check_gateway_url(*innermost(&app_)); !usable) {
    refuse(common_, usable.error());
    return exit_code_of_usage(*innermost(&app_));
  }
  if (const auto resolved = resolve_book(); !resolved) return refuse(common_, resolved.error());
  const auto* const dashes = std::find(argv, argv + argc, std::string_view("--"));
  if (dashes != argv + argc) common_.after_dashes.assign(dashes + 1, argv + argc);
  common_.words.assign(argv, argv + argc);
  common_.bracketed_words = std::count_if(argv, argv + argc, is_bracketed);
  std::optional<ProgressTicker> ticker;
  if (may_take_long(command)) ticker.emplace(full_name(command));
  return chosen_(common_);
}

void add_help_commands(Menu& menu) {
  constexpr CommandText kVersion{"version", "Print the version of casbook",
                                 "Example:\n"
                                 "  casbook version --json"};
  constexpr CommandText kHelp{"help", "Show the help for a subcommand",
                              "Example:\n"
                              "  casbook help account open"};
  menu.plain_command(menu.root(), kVersion, [](const Common& common) {
    print(common.json ? json_line(Json{{"version", CASBOOK_VERSION}}) : CASBOOK_VERSION "\n");
    return ExitCode::done;
  });
  auto words = std::make_shared<std::vector<std::string>>();
  menu.plain_command(menu.root(), kHelp,
                     [&menu, words](const Common&) { return print_help(menu.root(), *words); })
      .add_option("SUBCOMMAND", *words, "Name of the subcommand, such as: account open")
      ->type_name("");
}

}  // namespace casbook::cli
