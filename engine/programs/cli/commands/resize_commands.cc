// resize, upgrade: move a book to a new file.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/book_size.h"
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
    "A book from casbook init rarely needs this command. Its tables grow up to\n"
    "arena.memory_max, and its old payment IDs move to disk. If you give it a finite\n"
    "window, a retry after that window can pay again.\n"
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
    "  casbook resize demo --payments 5000000 --window forever"};

constexpr CommandText kUpgradeText{
    "upgrade", "Convert a book to this release's format",
    "A book from an earlier release works in its old format, but payments are slower\n"
    "and some features are missing. This command copies the book into the current\n"
    "format, in the same way as casbook resize. Programs that are linked to the\n"
    "earlier release cannot open the book afterwards.\n"
    "\n"
    "On a single host, a daemon of this release may keep running. A daemon converts a\n"
    "book of release 0.1 by itself when it starts. In a cluster, install this release\n"
    "on every host, and then run this command once on the leader.\n"
    "\n"
    "Example:\n"
    "  casbook upgrade demo"};

void print_book(const std::string& book, const daemon::Resized& done, const Common& common) {
  Json object = {{"book", book}, {"format", done.format}};
  if (done.old_format != done.format) object["former_format"] = done.old_format;
  if (const auto now = Book::observe(book, common.directory))
    object.update(limits_of(now->status(), common.json));
  print_object(object, common.json);
}

struct ResizeArguments {
  std::string book;
  daemon::NewLimits limits;
  std::chrono::milliseconds window{};
  daemon::History history = daemon::History::keep;
};

void add_drop_history(CLI::App& command, daemon::History& history) {
  command.add_flag_callback(
      "--drop-history", [&history] { history = daemon::History::drop; },
      "Delete the journal's records, unless the daemon keeps an archive");
}

ExitCode upgrade(const ResizeArguments& arguments, const Common& common) {
  const auto done = daemon::upgrade(common.directory, arguments.book, arguments.history);
  if (!done) return refuse(common, done.error());
  print_book(arguments.book, *done, common);
  return ExitCode::done;
}

void warn_of_other_groups(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  const auto route = book ? book->route(*AccountId::parse("any")) : book.error();
  if (!route || route->group == 0) return;
  print_error(
      "warning: give all groups the same window. Until then, no slot can move to or from this "
      "group. The new window also applies to the payment IDs that this group has received from "
      "other groups");
}

void remind_of_configuration(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book || book->status().journal.directory.empty()) return;
  print_error(
      "put the same limits into the [arena] table of the daemon's configuration file, on every "
      "host. Until then, the daemon keeps the book's limits and logs limit_kept when it starts");
}

ExitCode resize(ResizeArguments arguments, const Common& common) {
  if (arguments.window.count() != 0) arguments.limits.window = arguments.window;
  if (arguments.limits == daemon::NewLimits{})
    return refuse_usage(common, "expected a limit to change, like --accounts 100000");
  const auto done =
      daemon::resize(common.directory, arguments.book, arguments.limits, arguments.history);
  if (!done) return refuse(common, done.error());
  print_book(arguments.book, *done, common);
  remind_of_configuration(arguments.book, common);
  if (arguments.limits.window) warn_of_other_groups(arguments.book, common);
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
  CLI::Option* payments =
      add_whole_number(command, "--payments", limits.payments,
                       "Maximum payment IDs in memory, with IDs of up to 16 bytes");
  add_whole_number(command, "--payments-per-day", limits.payments_per_day,
                   "Maximum payments per day, with IDs of any kind")
      ->excludes(payments);
  add_window(command, arguments->window);
  add_whole_number(command, "--leases", limits.leases,
                   "Maximum number of leases held at the same time");
  add_whole_number(command, "--holds", limits.holds,
                   "Maximum number of holds and refunded payments");
  add_whole_number(command, "--sessions", limits.sessions,
                   "Maximum number of open sessions across all processes");
  add_whole_number(command, "--records", limits.records,
                   "Minimum number of recent records to keep in memory");
  add_whole_number(command, "--ledgers", limits.ledgers, "Maximum number of ledgers");
  add_drop_history(command, arguments->history);
  add_drop_history(add_with_book(menu, menu.root(), kUpgradeText, arguments, upgrade),
                   arguments->history);
}

}  // namespace casbook::cli
