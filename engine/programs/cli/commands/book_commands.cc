// create, destroy.
#include <filesystem>
#include <iostream>

#include <unistd.h>

#include "base/file_rights.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/book_size.h"
#include "daemon/metrics/gateway_status.h"

namespace casbook::cli {

namespace {

struct CreateArguments {
  std::string book, owner, group, mode;
  CreateOptions options;
  uint64_t sessions = CreateOptions{}.sessions;
};

constexpr CommandText kCreateText{
    "create", "Create a book in shared memory, without a journal",
    "The book is not durable until a daemon serves it. To set up a durable book,\n"
    "start with casbook init instead. All memory is allocated at once, and the\n"
    "command fails if too little is available.\n"
    "\n"
    "The book remembers every payment ID. A daemon moves older IDs to disk. Without\n"
    "one, the book refuses new payments when its table of IDs is full. --payments\n"
    "takes 191 bytes for each ID. casbook resize changes the limits later.\n"
    "\n"
    "Examples:\n"
    "  casbook create demo --accounts 100000 --payments 1000000 --leases 64\n"
    "  casbook create demo --accounts 500 --payments 10000 --group staff --mode 0660"};

constexpr CommandText kDestroyText{
    "destroy", "Remove a book from shared memory",
    "Unless the book has a journal, its accounts and payments are lost. A journal is\n"
    "not deleted, and casbook serve can rebuild the book from it. If you delete the\n"
    "journal too, the daemon begins a new book. Calls from processes that are still\n"
    "attached fail with book_moved.\n"
    "\n"
    "The command refuses a book whose daemon is running, so stop the daemon first. On\n"
    "a terminal, it asks for confirmation unless you pass --yes. A script needs --yes\n"
    "if the book has payments that no journal has.\n"
    "\n"
    "Example:\n"
    "  casbook destroy demo"};

Error unknown(const char* option, const std::string& text, const char* wanted) {
  return {.code = Code::bad_argument,
          .detail = std::string(option) + ": expected " + wanted + ", got " + base::quoted(text)};
}

// --owner, --group and --mode, where they were given.
Result<void> read_permissions(const CreateArguments& arguments, CreateOptions& options) {
  if (!arguments.owner.empty()) {
    options.owner = base::parse_user(arguments.owner);
    if (!options.owner) return unknown("--owner", arguments.owner, "the name or number of a user");
  }
  if (!arguments.group.empty()) {
    options.group = base::parse_group(arguments.group);
    if (!options.group) return unknown("--group", arguments.group, "the name or number of a group");
  }
  if (arguments.mode.empty()) return {};
  const auto mode = base::parse_mode(arguments.mode);
  if (!mode) return unknown("--mode", arguments.mode, "an octal mode up to 0777, like 0660");
  options.mode = *mode;
  return {};
}

ExitCode create(const CreateArguments& arguments, const Common& common) {
  CreateOptions options = arguments.options;
  options.directory = common.directory;
  options.sessions = static_cast<uint32_t>(std::min<uint64_t>(arguments.sessions, UINT32_MAX));
  if (auto read = read_permissions(arguments, options); !read) return refuse(common, read.error());
  auto book = Book::create(arguments.book, options);
  if (!book) return refuse(common, book.error());
  print_object(limits_of(book->status(), common.json), common.json);
  return ExitCode::done;
}

struct DestroyArguments {
  std::string book;
  bool is_sure = false;
};

// A script or a background job is never asked, because it could not answer.
bool is_interactive() {
  const pid_t foreground = tcgetpgrp(STDIN_FILENO);
  return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO) &&
         (foreground < 0 || foreground == getpgrp());
}

// Does not ask about a book that is missing or served, because destroying it fails anyway.
bool confirm_destroy(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book && book.error().code == Code::book_missing) return true;
  const JournalStatus journal = book ? book->status().journal : JournalStatus{};
  if (journal.state == "serving" || journal.state == "no_space") return true;
  std::cerr << "Destroy the book " << name << "? "
            << (journal.directory.empty()
                    ? "It has no known journal, so its accounts and payments may be lost for good."
                    : "Only the records in its journal can be recovered.")
            << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

// Returns false also for a book that is missing or served, because destroying it fails anyway.
bool may_lose_payments(const std::string& name, const Common& common) {
  const auto book = Book::observe(name, common.directory);
  if (!book) return book.error().code == Code::format_older || book.error().code == Code::format_newer;
  const BookStatus status = book->status();
  const JournalStatus& journal = status.journal;
  if (journal.state == "serving" || journal.state == "no_space") return false;
  std::error_code unknown;
  const bool has_journal = journal.journaled && (std::filesystem::exists(journal.directory, unknown) || unknown);
  return has_journal ? status.position > journal.durable : status.payment_entries != 0;
}

ExitCode destroy(const DestroyArguments& arguments, const Common& common) {
  const std::string& book = arguments.book;
  if (!arguments.is_sure && is_interactive() && !confirm_destroy(book, common)) {
    print_error("nothing was destroyed");
    return ExitCode::refused;
  }
  if (!arguments.is_sure && !is_interactive() && may_lose_payments(book, common))
    return refuse_usage(common, "the book may have payments that no journal has, so nothing was destroyed. To lose them, pass --yes");
  const auto destroyed = Book::destroy(book, common.directory);
  if (destroyed || destroyed.error().code == Code::book_missing)
    daemon::remove_stale_gateway_statuses(common.directory, book);
  if (!destroyed) return refuse(common, destroyed.error());
  print_object({{"destroyed", book}}, common.json);
  return ExitCode::done;
}

void add_create(Menu& menu) {
  auto arguments = std::make_shared<CreateArguments>();
  CLI::App& command = menu.command(menu.root(), kCreateText, [arguments](const Common& common) {
    return create(*arguments, common);
  });
  CreateOptions& options = arguments->options;
  const auto add_limit = [&](const char* name, uint64_t& limit, const char* purpose) {
    return add_whole_number(command, name, limit, purpose)->default_str(std::to_string(limit));
  };
  add_book(command, arguments->book);
  add_limit("--accounts", options.accounts, "Maximum number of accounts");
  add_limit("--payments", options.payments,
            "Maximum payment IDs in memory");
  add_limit("--leases", options.leases, "Maximum number of leases held at the same time");
  add_limit("--holds", options.holds,
            "Maximum holds and refunded payments (0: one per 40 payments)");
  add_limit("--sessions", arguments->sessions,
            "Maximum number of open sessions across all processes");
  add_limit("--records", options.records, "Minimum number of recent records to keep in memory");
  add_limit("--ledgers", options.ledgers, "Maximum number of ledgers");
  command.add_option("--owner", arguments->owner, "User that owns the book's file")
      ->type_name("USER");
  command.add_option("--group", arguments->group, "Unix group that owns the book's file")
      ->type_name("GROUP");
  command
      .add_option("--mode", arguments->mode,
                  "File permissions (every writer can move all the money)")
      ->type_name("OCTAL")
      ->default_str("0600");
}

void add_destroy(Menu& menu) {
  auto arguments = std::make_shared<DestroyArguments>();
  add_with_book(menu, menu.root(), kDestroyText, arguments, destroy)
      .add_flag("--yes", arguments->is_sure, "Do not ask for confirmation");
}

}  // namespace

void add_book_commands(Menu& menu) {
  add_create(menu);
  add_destroy(menu);
}

}  // namespace casbook::cli
