// resize, upgrade: a book goes on in a new file.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/book_size.h"
#include "daemon/serving/resize.h"

namespace casbook::cli {

namespace {

constexpr CommandText kResizeText{
    "resize", "Change the limits of a book",
    "Everything in the book goes into a new file: accounts, balances, limits, leases with their\n"
    "tokens, payment ids inside the window. That takes about a second per GiB, and the memory of\n"
    "both files. The book is shut meanwhile; who has it open is answered book_moved, and opens it\n"
    "again. What is not given stays as it is; a limit that is too small for what the book holds\n"
    "is refused.\n"
    "\n"
    "The history in the journal is kept, in the directory archive of the journal. A book without "
    "a\n"
    "journal loses its history: earlier payments can no longer be shown in full or refunded by "
    "id.\n"
    "\n"
    "If one daemon keeps the book, stop it first, and run this as root or its user. If a group\n"
    "keeps it, run this once, on the host that leads, while the daemons run: payments pause, every "
    "host\n"
    "resizes at the same position, and one that is down does so when it is back.\n"
    "\n"
    "Examples:\n"
    "  casbook resize demo --accounts 1000000\n"
    "  casbook resize demo --payments-per-day 5000000 --window 48h"};

constexpr CommandText kUpgradeText{
    "upgrade", "Bring a book into the format of this release",
    "A book that an earlier release made is used as it is, in its own format, in which payments\n"
    "are slower and their ids take more than twice the memory. This copies it, as casbook resize\n"
    "does. Programs that are linked to the earlier release cannot open it afterwards.\n"
    "\n"
    "The daemon of one host does this by itself when it starts. In a group, install this release\n"
    "on every host, then run this once, on the host that leads.\n"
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
      "Delete the journal's records instead of keeping them, unless the daemon archives");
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
      "warning: give all groups the same window. Until then no slot moves to or from this one. "
      "The new window also applies to the payment ids that it has received from other groups");
}

ExitCode resize(ResizeArguments arguments, const Common& common) {
  if (arguments.window.count() != 0) arguments.limits.window = arguments.window;
  if (arguments.limits == daemon::NewLimits{})
    return refuse_usage(common, "expected a limit to change, like --accounts 100000");
  const auto done =
      daemon::resize(common.directory, arguments.book, arguments.limits, arguments.history);
  if (!done) return refuse(common, done.error());
  print_book(arguments.book, *done, common);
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
  add_whole_number(command, "--accounts", limits.accounts, "Accounts it can hold");
  CLI::Option* payments =
      add_whole_number(command, "--payments", limits.payments,
                       "Payments within the window, with ids of up to 16 bytes");
  add_whole_number(command, "--payments-per-day", limits.payments_per_day,
                   "In place of --payments: so many a day, with ids of any kind")
      ->excludes(payments);
  add_duration(command, "--window", arguments->window, "How long a payment id keeps its answer");
  add_whole_number(command, "--leases", limits.leases, "Leases held at one time");
  add_whole_number(command, "--holds", limits.holds, "Holds and refunded payments");
  add_whole_number(command, "--sessions", limits.sessions,
                   "Sessions at one time, over all processes");
  add_whole_number(command, "--records", limits.records, "Records kept in the ring, at least");
  add_whole_number(command, "--ledgers", limits.ledgers, "Ledgers it can hold");
  add_drop_history(command, arguments->history);
  add_drop_history(add_with_book(menu, menu.root(), kUpgradeText, arguments, upgrade),
                   arguments->history);
}

}  // namespace casbook::cli
