// resize, upgrade: move a book to a new file.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/book_size.h"
#include "cli/config_file.h"
#include "daemon/serving/resize_request.h"

namespace casbook::cli {

namespace {

constexpr CommandText kResizeText{
    "resize", "Change the capacity of a book",
    "Copies the book into a new file, including accounts, balances, leases with their\n"
    "tokens, and payment IDs. The host needs memory for both files, and payments\n"
    "pause during the copy. Limits that you do not specify keep their values. A limit\n"
    "that is too small for the current content is refused.\n"
    "\n"
    "A book with a daemon rarely needs this command. Its tables grow up to\n"
    "arena.memory_max, and its old payment IDs move to disk.\n"
    "\n"
    "On a single host, run this as root or as the daemon's user. If the daemon is\n"
    "running, attached processes wait for the copy and then continue. Otherwise their\n"
    "calls fail with book_moved, and they must reopen the book.\n"
    "\n"
    "In a cluster, run this once on the leader while the daemons are running. Every\n"
    "host resizes at the same position. A host that is down does so when it returns.\n"
    "\n"
    "The history in the journal moves to the journal's archive directory. A book\n"
    "without a journal loses its history, so its earlier payments can no longer be\n"
    "shown in full or refunded by ID.\n"
    "\n"
    "Examples:\n"
    "  casbook resize demo --accounts 1000000\n"
    "  casbook resize demo --payments 5000000"};

constexpr CommandText kUpgradeText{
    "upgrade", "Convert a book to this release's format",
    "A book of an earlier release is converted once, before it can be used. Its daemon\n"
    "does that when it starts. This command does it for a book without a daemon, or\n"
    "for a single host whose daemon is stopped. No program may have the book open.\n"
    "In a cluster, it waits until the running daemons have converted the book.\n"
    "\n"
    "If two accounts have one ID in two spellings, the conversion stops and prints the\n"
    "option --rename for them. In a cluster, run that command on the leader.\n"
    "\n"
    "Example:\n"
    "  casbook upgrade demo"};

void print_book(const std::string& book, uint32_t former_format, const Common& common) {
  Json object = {{"book", book}, {"format", arena::kFormatVersion}};
  if (former_format != arena::kFormatVersion) object["former_format"] = former_format;
  if (const auto now = Book::observe(book, common.directory))
    object.update(limits_of(now->status(), common.json));
  print_object(object, common.json);
}

struct ResizeArguments {
  std::string book;
  daemon::NewLimits limits;
  std::string config;
  std::vector<std::string> renames;
};

// A configuration knows the journal also after a reboot.
ExitCode upgrade(const ResizeArguments& arguments, const Common& given) {
  Common common = given;
  Result<daemon::Config> config = daemon::Config{.book = arguments.book};
  if (!arguments.config.empty())
    config = daemon::read_config(arguments.config);
  else if (const auto file = find_named_config(arguments.book); !file)
    config = file.error();
  else if (*file)
    config = daemon::read_config(**file);
  if (!config) return refuse(common, config.error());
  if (config->book != arguments.book)
    return refuse_usage(common, "--config: expected the configuration of " + arguments.book +
                                    ", not of " + config->book);
  if (!arguments.config.empty() && common.directory == Common{}.directory)
    common.directory = config->create.directory;
  config->create.directory = common.directory;
  const auto former_format = daemon::upgrade(*config, arguments.renames);
  if (!former_format) return refuse(common, former_format.error());
  print_book(arguments.book, *former_format, common);
  return ExitCode::done;
}

void remind_of_configuration(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book || book->status().journal.directory.empty()) return;
  print_error(
      "put the same limits into the [arena] table of the daemon's configuration file, on every "
      "host. Until then, the daemon keeps the book's limits and logs limit_kept when it starts");
}

ExitCode resize(const ResizeArguments& arguments, const Common& common) {
  if (arguments.limits == daemon::NewLimits{})
    return refuse_usage(common, "expected a limit to change, like --accounts 100000");
  const auto done = daemon::resize(common.directory, arguments.book, arguments.limits);
  if (!done) return refuse(common, done.error());
  print_book(arguments.book, arena::kFormatVersion, common);
  remind_of_configuration(arguments.book, common);
  return ExitCode::done;
}

}  // namespace

void add_resize_commands(Menu& menu) {
  auto arguments = std::make_shared<ResizeArguments>();
  CLI::App& command = menu.command(menu.root(), kResizeText, [arguments](const Common& common) {
    return resize(*arguments, common);
  });
  daemon::NewLimits& limits = arguments->limits;
  add_book(command, arguments->book);
  add_whole_number(command, "--accounts", limits.accounts, "Maximum number of accounts");
  add_whole_number(command, "--payments", limits.payments, "Maximum payment IDs in memory");
  add_whole_number(command, "--leases", limits.leases,
                   "Maximum number of leases held at the same time");
  add_whole_number(command, "--holds", limits.holds,
                   "Maximum number of holds and refunded payments");
  add_whole_number(command, "--sessions", limits.sessions,
                   "Maximum number of open sessions across all processes");
  add_whole_number(command, "--records", limits.records,
                   "Minimum number of recent records to keep in memory");
  add_whole_number(command, "--ledgers", limits.ledgers, "Maximum number of ledgers");
  CLI::App& upgrading = add_with_book(menu, menu.root(), kUpgradeText, arguments, upgrade);
  upgrading
      .add_option("--config", arguments->config,
                  "Configuration file of the book (default: BOOK.toml, here or in /etc/casbook)")
      ->type_name("FILE");
  upgrading
      .add_option("--rename", arguments->renames,
                  "Give the account OLD the ID NEW first (may be repeated)")
      ->type_name("OLD=NEW")
      ->allow_extra_args(false);
}

}  // namespace casbook::cli
