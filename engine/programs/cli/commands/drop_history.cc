// journal drop-history: gives up the oldest records of this host.
#include <thread>

#include "api/book_impl.h"
#include "backup/book_backup.h"
#include "base/error.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/book_options.h"
#include "history/calendar.h"
#include "history/timeline.h"
#include "maintenance/rebuild/history_beginning.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kDropText{
    "drop-history", "Delete this host's records from before a date",
    "Without --yes, the command only reports what would be lost. Balances do not\n"
    "change, and a retry of an old payment still gets its first answer.\n"
    "\n"
    "The command replays the dropped records into a checkpoint, from which a restore\n"
    "reaches any kept time. That needs memory for a second book. It works on a full\n"
    "disk. The daemon must be running. In a cluster, run the command on each host. It\n"
    "does not change backups.\n"
    "\n"
    "Examples:\n"
    "  casbook journal drop-history demo --before 2020-01-01\n"
    "  casbook journal drop-history demo --before 2020-01-01 --yes"};

constexpr std::chrono::minutes kDropTimeout{10};
constexpr std::chrono::milliseconds kDropPause{100};

struct DropArguments {
  std::string book;
  int64_t before_ms = 0;
  bool is_sure = false;
};

struct HistoryLoss {
  std::string directory;
  uint64_t last_lsn = 0;
  int64_t begins_ms = 0;  // It is 0 if an earlier drop has gone further.
  uint64_t records = 0;
};

// The record that placed a hold is needed to repair the hold's entry in an ID run.
Result<void> expect_no_open_hold(const Book& book, uint64_t last_lsn) {
  const auto holds = book.holds();
  if (!holds) return holds.error();
  for (const HoldInfo& hold : *holds)
    if (hold.state == HoldState::open && hold.placed.lsn() <= last_lsn)
      return base::bad_argument("--before: expected a time up to " + format_time(hold.placed_ms) +
                                ", when the open hold " + base::quoted(hold.id.value.text()) +
                                " was placed. End that hold, or choose an earlier date");
  return {};
}

Result<HistoryLoss> find_history_loss(const DropArguments& arguments, const Common& common) {
  if (arguments.before_ms > base::wall_clock_ms())
    return base::bad_argument("--before: expected a time in the past, got " +
                              format_time(arguments.before_ms));
  auto history = history::BookHistory::open(arguments.book, common.directory);
  if (!history) return history.error();
  const history::Timeline& timeline = history->timeline();
  const uint64_t dropped_lsn = timeline.contents().dropped_lsn;
  auto cut = history->find_cut(arguments.before_ms);
  for (const uint64_t lsn : history->doubtful_lsns())
    print_error("warning: " + history::describe_doubtful_cut(lsn));
  const bool is_new_beginning = cut && *cut >= dropped_lsn;
  // The time may be within history that was dropped earlier, as when the command is repeated.
  if (!cut && cut.error().code == Code::past_missing &&
      std::ranges::all_of(history->list_gaps(), &history::Gap::is_dropped))
    cut = dropped_lsn;
  if (!cut) return service::explain_past(*history, cut.error());
  HistoryLoss loss{.directory = timeline.directory(),
                   .last_lsn = std::max(*cut, dropped_lsn),
                   .begins_ms = is_new_beginning ? arguments.before_ms : 0};
  if (auto ended = expect_no_open_hold(history->book(), loss.last_lsn); !ended)
    return ended.error();
  for (const history::Range& run : timeline.runs())
    loss.records += history::intersect(run, {dropped_lsn + 1, loss.last_lsn}).count();
  return loss;
}

// The file that has both dropped and kept records is written again, which a full disk may prevent.
Result<void> await_deletion(const Book& book, const HistoryLoss& loss, bool is_disk_full) {
  const auto is_left = [&](const history::Extent& file) {
    return !file.name.empty() &&
           (is_disk_full ? file.range.last : file.range.first) <= loss.last_lsn;
  };
  history::ListingCache cache;
  for (auto left = kDropTimeout / kDropPause; left > 0; --left) {
    const auto stored = history::StoredRecords::open(loss.directory, {}, &cache);
    if (!stored) return stored.error();
    if (!(*stored)->cold_state()) return (*stored)->cold_state();
    if (std::ranges::none_of((*stored)->extents(), is_left)) return {};
    if (!api::is_daemon_alive(*BookAccess::core_of(book))) break;
    std::this_thread::sleep_for(kDropPause);
  }
  return base::error_of(Code::wait_timeout, "see casbook health");
}

Result<void> mark_and_await(Book& book, const HistoryLoss& loss, bool is_disk_full) {
  if (auto marked = history::mark_dropped(loss.directory, {loss.last_lsn, loss.begins_ms}); !marked)
    return marked;
  // The request wakes the daemon's upkeep, even if the checkpoint fails.
  const bool has_failed = !book.request_checkpoint(is_disk_full ? kDropPause : kDropTimeout);
  const auto deleted = await_deletion(book, loss, is_disk_full || has_failed);
  if (deleted) return {};
  return base::reword(deleted.error(),
                      "the records are marked as dropped, but the daemon has not deleted them "
                      "yet: " +
                          deleted.error().detail);
}

void warn_of_lost_reach(const Result<void>& beginning) {
  if (!beginning)
    print_error(
        "warning: after the drop, `casbook restore --until` reaches back only to the journal's "
        "oldest checkpoint, or through an earlier backup: " +
        base::cause_of(beginning.error()));
}

Result<void> drop_history(const HistoryLoss& loss, const DropArguments& arguments,
                          const Common& common) {
  // This checkpoint archives the records.
  const auto taken = backup::checkpoint_if_served(arguments.book, common.directory, kDropTimeout);
  auto book = taken ? Book::attach(arguments.book, common.directory) : taken.error();
  if (!book) return book.error();
  if (!api::is_daemon_alive(*BookAccess::core_of(*book))) return Code::not_served;
  const auto drop = [&] { return mark_and_await(*book, loss, !*taken); };
  if (loss.begins_ms == 0) return drop();
  const daemon::DropOutcome outcome = daemon::drop_with_beginning(
      loss.directory, {loss.last_lsn, loss.begins_ms}, common.directory, drop);
  if (loss.records != 0) warn_of_lost_reach(outcome.beginning);
  return outcome.dropped;
}

ExitCode run_drop(const DropArguments& arguments, const Common& common) {
  const auto loss = find_history_loss(arguments, common);
  if (!loss) return refuse(common, loss.error());
  if (arguments.is_sure)
    if (const auto dropped = drop_history(*loss, arguments, common); !dropped)
      return refuse(common, dropped.error());
  print_object({{"before", format_time(arguments.before_ms)},
                {"records", loss->records},
                {"last_lsn", loss->last_lsn},
                {"dropped", arguments.is_sure}},
               common.json);
  if (loss->records == 0) return ExitCode::done;
  print_error(
      "without these records, this host cannot show, refund or feed their payments, and cannot "
      "print statements or balances for that time or restore the book to it");
  if (arguments.is_sure) return ExitCode::done;
  warn_of_lost_reach(daemon::expect_reachable(loss->directory, loss->last_lsn));
  print_error("nothing was changed. To delete the records, repeat this command with --yes");
  return ExitCode::done;
}

}  // namespace

void add_drop_history_command(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<DropArguments>();
  CLI::App& command = menu.command(
      group, kDropText, [arguments](const Common& common) { return run_drop(*arguments, common); });
  add_book(command, arguments->book);
  const auto store = [arguments](const std::string& text) {
    arguments->before_ms = *parse_time(text);
  };
  add_time(command, "--before", store, "First day or time to keep (UTC unless it has an offset)")
      ->required();
  command.add_flag("--yes", arguments->is_sure, "Delete the records");
}

}  // namespace casbook::cli
