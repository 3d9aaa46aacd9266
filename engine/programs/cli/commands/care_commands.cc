// audit, fsck, quarantine, unfollow: when a book is in doubt, or stands still.
#include <algorithm>

#include "cli/answers.h"
#include "cli/arguments.h"
#include "spill/id_audit.h"

namespace casbook::cli {

namespace {

constexpr CommandText kAuditText{
    "audit", "Check that no money has appeared or vanished",
    "Adds up all accounts at one position, and checks the chain of records in the\n"
    "log. The exit status is 1 if the audit finds a problem.\n"
    "\n"
    "With --ids, it also checks that no payment ID was executed twice, and that the\n"
    "book remembers each one in the history. That reads all IDs and records on disk,\n"
    "and needs access to the journal directory.\n"
    "\n"
    "Examples:\n"
    "  casbook audit demo\n"
    "  casbook audit demo --ids --json"};

constexpr CommandText kFsckText{
    "fsck", "Check the data structures of a book for damage",
    "Checks every cell, descriptor, log slot, record, block, account, payment ID and\n"
    "lease, and runs an audit. It writes nothing, so the book can be in use\n"
    "meanwhile.\n"
    "\n"
    "The exit status is 1 if the book is damaged. In that case, stop all writes with\n"
    "casbook quarantine, and rebuild the book from its journal or from a backup.\n"
    "\n"
    "Examples:\n"
    "  casbook fsck demo\n"
    "  casbook fsck demo --json"};

constexpr CommandText kQuarantineText{
    "quarantine", "Stop all writes to a book, or allow them again",
    "After casbook quarantine BOOK on has returned, no payment can commit. Payments\n"
    "fail with the code quarantined, and can be retried later with the same payment\n"
    "ID. Reads still work. In a cluster, a quarantine cannot be turned off, and the\n"
    "book on that host has to be rebuilt.\n"
    "\n"
    "Examples:\n"
    "  casbook quarantine demo on\n"
    "  casbook quarantine demo off"};

constexpr CommandText kUnfollowText{
    "unfollow", "Remove a log subscriber",
    "A subscriber is a registered reader of the log. casbook status lists subscribers\n"
    "under \"followers\". A subscriber that falls too far behind can make payments fail\n"
    "with backpressure. Removing it lets payments continue, but the records that it\n"
    "has not read will be overwritten.\n"
    "\n"
    "The command refuses a subscriber whose process is running, unless you pass\n"
    "--force. That process then gets the error overrun. The subscriber that writes\n"
    "the journal cannot be removed.\n"
    "\n"
    "Examples:\n"
    "  casbook status demo              # lists the subscribers and their lag\n"
    "  casbook unfollow demo auditor"};

// Under which the daemon that keeps the journal follows.
constexpr const char* kJournalFollower = "journal";
constexpr uint32_t kAuditTriesMax = 10;  // an audit is overrun by a ring that turns over meanwhile

ExitCode audit(const std::string& name, bool with_ids, const Common& common) {
  auto book = Book::observe(name, common.directory);
  if (!book) return refuse(common, book.error());
  auto report = book->audit();
  for (uint32_t i = 1; i < kAuditTriesMax && !report && report.error().code == Code::overrun; ++i)
    report = book->audit();
  if (!report) return refuse(common, report.error());
  const auto ids = with_ids ? spill::audit_ids(*book) : spill::IdAudit{};
  if (!ids) return refuse(common, ids.error());
  report->problems.insert(report->problems.end(), ids->problems.begin(), ids->problems.end());
  report->ok &= ids->problems.empty();
  Json object = {{"ok", report->ok},
                 {"accounts", report->accounts},
                 {"records", report->records},
                 {"position", std::to_string(report->position.value)},
                 {"problems", report->problems}};
  if (with_ids) object["ids"] = {{"in_book", ids->ids}, {"in_history", ids->compared}};
  print_object(object, common.json);
  return report->ok ? ExitCode::done : ExitCode::refused;
}

ExitCode fsck(const std::string& name, const Common& common) {
  auto book = Book::observe(name, common.directory);
  if (!book) return refuse(common, book.error());
  const CheckReport report = book->check();
  print_object({{"ok", report.ok},
                {"position", std::to_string(report.position.value)},
                {"problems", report.problems}},
               common.json);
  return report.ok ? ExitCode::done : ExitCode::refused;
}

ExitCode quarantine(const std::string& name, bool on, const Common& common) {
  auto book = Book::attach(name, common.directory);
  if (!book) return refuse(common, book.error());
  if (auto done = book->set_quarantine(on); !done) return refuse(common, done.error());
  print_object({{"book", name}, {"quarantined", on}}, common.json);
  return ExitCode::done;
}

ExitCode unfollow(const std::string& name, const std::string& follower, bool is_forced,
                  const Common& common) {
  auto book = Book::attach(name, common.directory);
  if (!book) return refuse(common, book.error());
  const BookStatus status = book->status();
  const auto found = std::find_if(status.followers.begin(), status.followers.end(),
                                  [&](const FollowerStatus& f) { return f.name == follower; });
  const auto bad = [&](const char* what) {
    return refuse(common, Error{Code::bad_argument, false, 0, 0, "subscriber " + follower + what});
  };
  if (found == status.followers.end())
    return bad(" is not registered on this host. casbook status lists the subscribers");
  if (follower == kJournalFollower && status.journal.journaled)
    return bad(
        " cannot be removed, because the journal needs every record. Start the daemon (systemctl "
        "start casbook@NAME, or casbook serve), or restore the book from a backup");
  if (found->alive && !is_forced) return bad(" is still running. Stop its process, or use --force");
  auto resumed = book->follow(follower, found->policy);
  if (!resumed) return refuse(common, resumed.error());
  resumed->remove();
  print_object({{"book", name}, {"follower", follower}, {"lag", found->lag}}, common.json);
  return ExitCode::done;
}

void add_book_audit(Menu& menu) {
  struct Arguments {
    std::string book;
    bool with_ids = false;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App& command = menu.command(menu.root(), kAuditText, [arguments](const Common& common) {
    return audit(arguments->book, arguments->with_ids, common);
  });
  add_book(command, arguments->book);
  command.add_flag("--ids", arguments->with_ids,
                   "Also check that no payment ID was executed twice");
}

void add_unfollow(Menu& menu) {
  struct Arguments {
    std::string book, follower;
    bool is_forced = false;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App& command = menu.command(menu.root(), kUnfollowText, [arguments](const Common& common) {
    return unfollow(arguments->book, arguments->follower, arguments->is_forced, common);
  });
  add_book(command, arguments->book);
  command.add_option("NAME", arguments->follower, "Name of the subscriber")->required();
  command.add_flag("--force", arguments->is_forced,
                   "Remove the subscriber even if its process is running");
}

}  // namespace

void add_care_commands(Menu& menu) {
  add_book_audit(menu);
  add_on_book(menu, kFsckText, fsck);
  struct Arguments {
    std::string book, state;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App& command = menu.command(menu.root(), kQuarantineText, [arguments](const Common& common) {
    return quarantine(arguments->book, arguments->state == "on", common);
  });
  add_book(command, arguments->book);
  command
      .add_option("STATE", arguments->state, "Use on to stop writes, and off to allow them again")
      ->required()
      ->check(CLI::IsMember({"on", "off"}));
  add_unfollow(menu);
}

}  // namespace casbook::cli
