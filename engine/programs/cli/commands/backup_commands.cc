// checkpoint, backup.
#include <csignal>
#include <filesystem>
#include <thread>

#include "backup/book_backup.h"
#include "backup/manifest.h"
#include "backup/verification.h"
#include "base/atomic.h"
#include "base/error.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/checkpoint_json.h"
#include "journal/lost_tail.h"
#include "maintenance/host/backup_place.h"
#include "maintenance/rebuild/one_history.h"
#include "maintenance/rebuild/opening.h"
#include "maintenance/rebuild/point_in_time.h"
#include "maintenance/rebuild/restore_notes.h"
#include "shared/progress_ticker.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

using std::chrono::milliseconds;

constexpr CommandText kCheckpointText{
    "checkpoint", "Ask the daemon to write a checkpoint now",
    "A checkpoint is a snapshot of the book on disk. Recovery starts from the latest\n"
    "checkpoint, and the daemon removes journal segments that it no longer needs.\n"
    "The archive keeps their records. Payments continue meanwhile. The command\n"
    "returns when the checkpoint is on disk.\n"
    "\n"
    "Example:\n"
    "  casbook checkpoint demo"};

constexpr CommandText kBackupText{
    "backup", "Back up a book, or verify a backup",
    "Copies a checkpoint, the old payment IDs, the archive and the configuration to the\n"
    "directory TARGET, checks the copies, and writes a manifest last. Payments continue\n"
    "meanwhile.\n"
    "\n"
    "TARGET must be on a disk and outside the journal. It must be new, be empty, or\n"
    "hold an earlier backup of this book, to which only what is new is added. An\n"
    "interrupted backup can be repeated. If root runs the command, the backup belongs\n"
    "to the owner of the journal.\n"
    "\n"
    "The daemon need not be running. If the book is not in memory either, as after a\n"
    "reboot, name its journal with --journal.\n"
    "\n"
    "Examples:\n"
    "  casbook backup demo /backup/demo\n"
    "  casbook backup demo /backup/demo --follow\n"
    "  casbook backup --verify /backup/demo"};

struct BackupArguments {
  std::string book, target;
  milliseconds timeout = std::chrono::minutes(10);
  bool without_archive = false;
  bool follows = false;
  milliseconds interval = std::chrono::seconds(1);
  std::string journal;
  std::string verified;
};

ExitCode take_checkpoint(const BackupArguments& arguments, const Common& common) {
  auto book = Book::attach(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  const auto position = book->request_checkpoint(arguments.timeout);
  if (!position) return refuse(common, position.error());
  print_object({{"book", arguments.book}, {"position", std::to_string(position->value)}},
               common.json);
  return ExitCode::done;
}

void print_backup_warning(const std::string& text) { print_error("warning: " + text); }

std::string describe_lag(const Book& book) {
  const auto lag = book.staleness();
  if (!lag) return {};
  return "this host is cut off from its cluster or behind it, so the backup may lack every payment "
         "since " +
         format_time((base::wall_clock_ms() - lag->count()) / 1000 * 1000);
}

// Does nothing unless release 0.4 has written the target.
Result<void> check_earlier_backup(backup::BackupWriter& writer, const std::string& target,
                                  const Common& common) {
  const auto manifest = backup::read_manifest(journal::DirectoryStorage::at(target));
  if (!manifest || manifest->tail.is_one_history != 0) return {};
  const auto earlier = backup::open_restore_source(target, true, print_backup_warning);
  if (!earlier) return {};
  const auto is_proven = daemon::expect_one_history(**earlier, UINT64_MAX, common.directory);
  if (is_proven && *is_proven) writer.trust_history();
  return is_proven ? Result<void>() : is_proven.error();
}

Result<void> check_target(backup::BackupWriter& writer, const std::string& target,
                          const std::string& journal) {
  const auto durability = daemon::judge_backup_place(target, journal, print_backup_warning);
  if (!durability) return durability.error();
  writer.set_keeping(*durability);
  return {};
}

Result<backup::BackupReport> back_up_journal(backup::BackupWriter& writer,
                                             const BackupArguments& arguments,
                                             const Common& common) {
  const auto locked = daemon::lock_own_journal(arguments.journal);
  if (!locked) return locked.error();
  Result<backup::BackupReport> report =
      base::bad_argument("--journal: expected the journal of " + arguments.book + ", but " +
                         arguments.journal + " belongs to another book");
  const auto update = [&](const daemon::ArenaSource& source, const commit::Store& book,
                          const journal::Replayed& loaded) -> Result<void> {
    if (const Position durable = journal::read_own_witness(*locked->storage).durable;
        loaded.last.lsn() < durable.lsn())
      return journal::describe_lost_tail(*locked->storage, loaded.last.lsn(), durable);
    backup::Original original{arguments.journal, book, loaded.last};
    // The other hosts of a cluster may have gone on without this one.
    if (locked->state.cluster != 0) {
      backup::HistoryReader own(arguments.journal, loaded.last, nullptr);
      const auto last = backup::find_dated_mark(
          std::bind_front(&backup::HistoryReader::read_mark, &own), loaded.last.lsn());
      original.current_ms = last ? last->time_ms : static_cast<int64_t>(source.header.created_ms);
    }
    if (source.request.name == arguments.book) report = writer.update(original);
    return Result<void>();
  };
  if (auto fit = check_target(writer, arguments.target, arguments.journal); !fit)
    return fit.error();
  if (auto built = daemon::with_scratch_book(*locked->storage, common.directory, update); !built)
    return built.error();
  return report;
}

Result<backup::BackupReport> back_up_book(backup::BackupWriter& writer,
                                          const BackupArguments& arguments, const Common& common) {
  const auto position =
      backup::checkpoint_if_served(arguments.book, common.directory, arguments.timeout);
  if (!position && position.error().code == Code::book_missing)
    return base::reword(
        position.error(),
        position.error().detail + ". To back up a book that is not in memory, pass --journal");
  const auto book = position ? Book::observe(arguments.book, common.directory) : position.error();
  if (!book) return book.error();
  const JournalStatus journal = book->status().journal;
  if (journal.journaled)
    if (auto fit = check_target(writer, arguments.target, journal.directory); !fit)
      return fit.error();
  auto report = writer.update(*book, *position);
  if (report && !*position && book->status().position > report->last)
    print_backup_warning(
        "no daemon can write the journal, so the backup lacks the commits that are only in "
        "memory");
  if (const std::string lag = describe_lag(*book); report && !lag.empty() && !arguments.follows)
    print_backup_warning(lag);
  return report;
}

// It is accessed with relaxed order, because it publishes nothing.
base::PrivateAtomic<int> must_stop_following;

// Until this is called, a signal ends the command at once.
void catch_end_of_following() {
  for (const int number : {SIGTERM, SIGINT})
    (void)std::signal(number, [](int) { must_stop_following.store_relaxed(1); });
}

// Returns true if the process was told to stop.
bool rest_between_updates(milliseconds rest) {
  constexpr milliseconds kStep{100};
  for (; rest.count() > 0 && must_stop_following.load_relaxed() == 0; rest -= kStep)
    std::this_thread::sleep_for(std::min(rest, kStep));
  return must_stop_following.load_relaxed() != 0;
}

bool has_lost_manifest(const std::string& target) {
  std::error_code unknown;
  return !std::filesystem::exists(std::filesystem::path(target) / backup::kManifestName, unknown);
}

// Outlasts restarts, resizes and full disks, but not a target that no longer fits the book, or that
// a mount has replaced. Only a new process can begin a backup there.
ExitCode follow_journal(backup::BackupWriter& writer, const BackupArguments& arguments,
                        const Common& common) {
  bool was_behind = false;
  for (std::string trouble;;) {
    const bool is_last = rest_between_updates(arguments.interval);
    const auto book = Book::observe(arguments.book, common.directory);
    const auto report = book ? writer.update(*book) : book.error();
    if (!report && (is_last || report.error().code == Code::bad_argument ||
                    has_lost_manifest(arguments.target)))
      return refuse(common, report.error());
    if (is_last) return ExitCode::done;
    const std::string now =
        report ? describe_lag(*book) : "the backup will be retried: " + report.error().message();
    const bool still_lags = report && !now.empty() && std::exchange(was_behind, true);
    was_behind &= report && !now.empty();
    if (std::exchange(trouble, now) != now && !still_lags)
      print_error(now.empty() ? "the backup is current again" : "warning: " + now);
  }
}

ExitCode show_verified_backup(const std::string& directory, const Common& common) {
  const auto source = backup::open_restore_source(directory, false, print_backup_warning);
  const auto verified = source ? backup::verify_backup(**source) : source.error();
  if (!verified) return refuse(common, verified.error());
  if (const auto one = daemon::expect_one_history(**source, UINT64_MAX, common.directory); !one)
    return refuse(common, one.error());
  const auto& checkpoints = verified->checkpoints;
  print_object({{"ok", true},
                {"manifest", verified->has_manifest},
                {"position", std::to_string(verified->last.value)},
                {"written", format_time(verified->written_ms)},
                {"checkpoints", checkpoints.size()},
                {"oldest_checkpoint", checkpoints.empty() ? Json()
                                                          : Json(format_time(static_cast<int64_t>(
                                                                checkpoints.front().created_ms)))},
 {"config", verified->config.empty() ? Json() : Json(verified->config)}},
               common.json);
  return ExitCode::done;
}

ExitCode take_backup(const BackupArguments& arguments, const Common& common) {
  if (!arguments.verified.empty()) return show_verified_backup(arguments.verified, common);
  if (arguments.target.empty())
    return refuse(common,
                  base::bad_argument("expected BOOK and TARGET, or --verify with a backup"));
  if (arguments.interval.count() <= 0)
    return refuse(common, base::bad_argument("--interval: expected at least 1ms"));
  backup::BackupWriter writer(
      arguments.target,
      arguments.without_archive ? backup::Archive::omitted : backup::Archive::included,
      print_backup_warning);
  if (arguments.follows) writer.keep_replaced_files();
  if (auto sound = check_earlier_backup(writer, arguments.target, common); !sound)
    return refuse(common, sound.error());
  const auto report = arguments.journal.empty() ? back_up_book(writer, arguments, common)
                                                : back_up_journal(writer, arguments, common);
  if (writer.is_current())
    if (auto marked = daemon::mark_original_backup(arguments.target); !marked)
      return refuse(common, marked.error());
  // Damage to old history must not keep new payments out of the backup.
  if (!report && !(arguments.follows && writer.is_current())) return refuse(common, report.error());
  if (arguments.follows) catch_end_of_following();
  if (report) {
    if (report->has_gaps && !arguments.without_archive)
      print_backup_warning(
          "the backup has the complete book, but its history has gaps. Old payments may be "
          "missing from statements, and refunds of them may fail. In a cluster, another host may "
          "have the missing records");
    Json said = checkpoint_json(report->checkpoint);
    said["position"] = std::to_string(report->last.value);
    said["copied_bytes"] = report->copied_bytes;
    print_object(said, common.json);
  }
  if (!arguments.follows) return ExitCode::done;
  ProgressTicker::end();
  (void)std::fflush(stdout);
  return follow_journal(writer, arguments, common);
}

void add_timeout(CLI::App& command, BackupArguments& arguments) {
  add_duration(command, "--timeout", arguments.timeout, "How long to wait for the checkpoint")
      ->default_str("10m");
}

}  // namespace

void add_backup_commands(Menu& menu) {
  auto arguments = std::make_shared<BackupArguments>();
  CLI::App& checkpoint = menu.command(
      menu.root(), kCheckpointText,
      [arguments](const Common& common) { return take_checkpoint(*arguments, common); });
  add_book(checkpoint, arguments->book);
  add_timeout(checkpoint, *arguments);
  CLI::App& backup = menu.command(menu.root(), kBackupText, [arguments](const Common& common) {
    return take_backup(*arguments, common);
  });
  CLI::Option* const book =
      backup.add_option("BOOK", arguments->book, "Name of the book")->type_name("");
  backup.add_option("TARGET", arguments->target, "Directory for the backup")->type_name("");
  CLI::Option* const follow = backup.add_flag(
      "--follow", arguments->follows, "Keep copying new records until the command is stopped");
  add_duration(backup, "--interval", arguments->interval, "How often to copy new records")
      ->default_str("1s")
      ->needs(follow);
  backup
      .add_option("--journal", arguments->journal,
                  "Read a stopped book from this journal directory")
      ->type_name("DIR")
      ->excludes(follow);
  backup
      .add_option("--verify", arguments->verified,
                  "Check every file of this backup, and copy nothing")
      ->type_name("DIR")
      ->excludes(book, follow);
  add_timeout(backup, *arguments);
  backup.add_flag("--without-archive", arguments->without_archive,
                  "Do not copy the archive of past records");
  add_restore_command(menu);
}

}  // namespace casbook::cli
