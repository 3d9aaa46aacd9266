// checkpoint, backup, restore.
#include <csignal>
#include <thread>

#include "backup/book_backup.h"
#include "backup/verification.h"
#include "base/atomic.h"
#include "base/error.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/journal_swap.h"
#include "cli/owner_option.h"
#include "maintenance/rebuild/divergence.h"
#include "maintenance/rebuild/opening.h"
#include "maintenance/rebuild/restore.h"
#include "shared/progress_ticker.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

using std::chrono::milliseconds;

constexpr CommandText kCheckpointText{
    "checkpoint", "Ask the daemon to write a checkpoint now",
    "A checkpoint is a snapshot of the book on disk. Recovery starts from the latest\n"
    "checkpoint, and the daemon removes journal segments that it no longer needs.\n"
    "Payments continue meanwhile. The command returns when the checkpoint is on disk.\n"
    "\n"
    "Example:\n"
    "  casbook checkpoint demo"};

constexpr CommandText kBackupText{
    "backup", "Back up a book, or verify a backup",
    "Copies a checkpoint, the old payment IDs and the archive to the directory TARGET,\n"
    "checks the copies, and writes a manifest last. Payments continue meanwhile.\n"
    "\n"
    "TARGET must be new, be empty, or hold an earlier backup of this book, to which\n"
    "only what is new is added. An interrupted backup can be repeated. If root runs\n"
    "the command, the backup belongs to the owner of the journal.\n"
    "\n"
    "The daemon need not be running. If the book is not in memory either, as after a\n"
    "reboot, name its journal with --journal.\n"
    "\n"
    "Examples:\n"
    "  casbook backup demo /backup/demo\n"
    "  casbook backup demo /backup/demo --follow\n"
    "  casbook backup --verify /backup/demo"};

constexpr CommandText kRestoreText{
    "restore", "Create a journal from a backup",
    "The restored book has the state of the backup. Every payment made after the\n"
    "restored position is missing from it, even if it was acknowledged as durable.\n"
    "All other later changes are undone too: opened ledgers and accounts, freezes,\n"
    "closures, limits and settings. Repeat them before you start the programs that\n"
    "pay. The book begins a new incarnation, in which the positions of the lost\n"
    "commits are invalid.\n"
    "\n"
    "BACKUP can also be a journal directory or a copy of one. The command keeps all\n"
    "of its records, unless you name a checkpoint file, or pass --until or\n"
    "--before-divergence. The latter drops the records that casbook journal divergence\n"
    "lists. Replaying records needs memory for the book, and twice that for a resize.\n"
    "\n"
    "--replace restores the stopped book that a configuration file describes. It sets\n"
    "the old journal aside, removes the book from memory, and prints the next step.\n"
    "--dir only creates a journal, which can also serve as the backup for other hosts.\n"
    "To restore a cluster, restore the same backup on every host. An interrupted\n"
    "restore can be repeated, and no daemon serves its result.\n"
    "\n"
    "Missing parent directories are created. If root runs the command, the journal\n"
    "belongs to the first of these that applies: --owner, the owner of the directory\n"
    "or of its parent (unless that is root), or the user casbook.\n"
    "\n"
    "Examples:\n"
    "  casbook restore /backup/demo --replace demo\n"
    "  casbook restore /backup/demo --dir /srv/audit --book audit\n"
    "  casbook restore /backup/demo --dir /srv/demo2 --until 2026-11-26T09:30:00Z"};

struct BackupArguments {
  std::string book, target;
  milliseconds timeout = std::chrono::minutes(10);
  bool without_archive = false;
  bool follows = false;
  milliseconds interval = std::chrono::seconds(1);
  std::string journal;
  std::string verified;
};

Json checkpoint_json(const journal::CheckpointInfo& checkpoint) {
  return {{"checkpoint", checkpoint.name},
          {"position", std::to_string(checkpoint.position.value)},
          {"bytes", checkpoint.bytes},
          {"cells", checkpoint.cells},
          {"records", checkpoint.records}};
}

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

Result<backup::BackupReport> back_up_journal(backup::BackupWriter& writer,
                                             const BackupArguments& arguments,
                                             const Common& common) {
  const auto locked = daemon::lock_own_journal(arguments.journal);
  if (!locked) return locked.error();
  Result<backup::BackupReport> report =
      base::bad_argument("--journal: expected the journal of " + arguments.book + ", but " +
                         arguments.journal + " belongs to another book");
  const auto update = [&](const daemon::ArenaSource& source, const commit::Store& book,
                          const journal::Replayed& loaded) {
    if (source.request.name == arguments.book)
      report = writer.update({arguments.journal, book, loaded.last});
    return Result<void>();
  };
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
  auto report = writer.update(*book, *position);
  if (report && !*position && book->status().position > report->last)
    print_backup_warning(
        "no daemon is writing the journal, so the backup lacks the commits that are only in "
        "memory");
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

// Outlasts restarts, resizes and full disks, but not a target that no longer fits the book.
ExitCode follow_journal(backup::BackupWriter& writer, const BackupArguments& arguments,
                        const Common& common) {
  for (std::string trouble;;) {
    const bool is_last = rest_between_updates(arguments.interval);
    const auto book = Book::observe(arguments.book, common.directory);
    const auto report = book ? writer.update(*book) : book.error();
    if (!report && (is_last || report.error().code == Code::bad_argument))
      return refuse(common, report.error());
    if (is_last) return ExitCode::done;
    const std::string former = std::exchange(trouble, report ? "" : report.error().message());
    if (trouble != former)
      print_error(report ? "the backup is current again"
                         : "warning: the backup will be retried: " + trouble);
  }
}

ExitCode show_verified_backup(const std::string& directory, const Common& common) {
  const auto verified = backup::verify_backup(directory, print_backup_warning);
  if (!verified) return refuse(common, verified.error());
  const auto& checkpoints = verified->checkpoints;
  print_object({{"ok", true},
                {"manifest", verified->has_manifest},
                {"position", std::to_string(verified->last.value)},
                {"written", format_time(verified->written_ms)},
                {"checkpoints", checkpoints.size()},
                {"oldest_checkpoint", checkpoints.empty() ? Json()
                                                          : Json(format_time(static_cast<int64_t>(
                                                                checkpoints.front().created_ms)))}},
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
  const auto report = arguments.journal.empty() ? back_up_book(writer, arguments, common)
                                                : back_up_journal(writer, arguments, common);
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

struct RestoreArguments {
  std::string backup, directory, book, shm;
  std::string config;
  std::optional<std::string> until;
  bool is_before_divergence = false;
  bool accepts_gaps = false;
  std::optional<journal::Owner> owner;
};

Result<void> limit_to_sound_part(const journal::Storage& from, daemon::RestoreOptions& options) {
  const auto divergent = daemon::find_divergent_record(from, options.shm_directory);
  if (!divergent) return divergent.error();
  if (!*divergent)
    return base::bad_argument(
        "--before-divergence: expected a journal with a divergent record, but " + from.describe() +
        " has none");
  const auto sound = daemon::plan_sound_part(**divergent);
  if (!sound) return sound.error();
  options.limit.lsn = sound->to_lsn;
  options.start_max = {sound->header.position};
  return {};
}

// Precondition: `arguments` has a directory and a place for the book in memory.
Result<Json> restore_into_directory(const RestoreArguments& arguments,
                                    const std::string& expected_book = {}) {
  daemon::RestoreOptions options{arguments.directory, arguments.shm, arguments.book,
                                 arguments.owner};
  const auto time_ms = arguments.until ? parse_time(*arguments.until) : INT64_MAX;
  if (!time_ms)
    return base::bad_argument("--until: expected a time like 2026-11-26T09:30:00Z, got " +
                              base::quoted(*arguments.until));
  options.limit.time_ms = *time_ms;
  const auto from =
      backup::open_restore_source(arguments.backup, arguments.accepts_gaps, print_backup_warning);
  if (!from) return from.error();
  const std::string book = arguments.book.empty() ? daemon::book_name_in(**from) : arguments.book;
  if (!expected_book.empty() && book != expected_book)
    return base::bad_argument("--replace: expected a backup of " + expected_book + ", not of " +
                              book + ". To rename the book, pass --book " + expected_book);
  if (arguments.is_before_divergence)
    if (auto limited = limit_to_sound_part(*(*from)->storage, options); !limited)
      return limited.error();
  const auto restored = daemon::restore_book(**from, options);
  if (!restored) return restored.error();
  Json said = checkpoint_json(restored->checkpoint);
  if (restored->as_of_ms != 0) said["as_of"] = format_time(restored->as_of_ms);
  if (!arguments.until) return said;
  said["last_record"] = restored->last_time_ms ? Json(format_time(restored->last_time_ms)) : Json();
  said["source_ends_earlier"] = !restored->is_cut;
  return said;
}

Result<Json> restore_in_place(RestoreArguments arguments) {
  const auto file = find_config_file(arguments.config);
  const auto config = file ? daemon::read_config(*file) : file.error();
  if (!config) return config.error();
  if (config->cluster.is_joining)
    return base::bad_argument(
        "--replace: expected a configuration without cluster.join, because the restored hosts form "
        "a new cluster");
  if (arguments.shm.empty()) arguments.shm = config->create.directory;
  const auto owner = journal::find_owner(config->journal.directory + "/state");
  if (!arguments.owner && geteuid() == 0) arguments.owner = owner;
  Result<Json> said = Json();
  const auto aside = swap_journal(*config, [&](const std::string& directory) {
    arguments.directory = directory;
    said = restore_into_directory(arguments, config->book);
    return said ? Result<void>() : said.error();
  });
  if (!aside) return aside.error();
  (*said)["old_journal"] = aside->empty() ? Json() : Json(*aside);
  (*said)["next"] =
      std::string(config->cluster.is_set() ? "restore the same backup on the other hosts, and then "
                                           : "") +
      "run `systemctl start casbook@" + config->book + "` or `casbook serve " + arguments.config +
      " --background`";
  return said;
}

Result<Json> restore(RestoreArguments arguments, const Common& common) {
  if (!arguments.config.empty()) return restore_in_place(std::move(arguments));
  if (arguments.directory.empty())
    return base::bad_argument(
        "expected --dir with a directory, or --replace with a configuration file");
  if (arguments.shm.empty()) arguments.shm = common.directory;
  auto said = restore_into_directory(arguments);
  if (!said && said.error().code == Code::book_exists)
    return base::reword(said.error(), said.error().detail + ". To replace a stopped book, use --replace");
  if (said)
    (*said)["next"] = "use " + arguments.directory + " as a backup, or serve it with `casbook serve --book NAME --dir`";
  return said;
}

ExitCode restore_backup(const RestoreArguments& arguments, const Common& common) {
  const auto restored = restore(arguments, common);
  if (!restored) return refuse(common, restored.error());
  print_object(*restored, common.json);
  return ExitCode::done;
}

void add_restore(Menu& menu) {
  auto arguments = std::make_shared<RestoreArguments>();
  CLI::App& command = menu.plain_command(
      menu.root(), kRestoreText,
      [arguments](const Common& common) { return restore_backup(*arguments, common); });
  command
      .add_option("BACKUP", arguments->backup,
                  "Backup or journal directory, or a checkpoint file in it")
      ->required()
      ->type_name("");
  command.add_option("--dir", arguments->directory, "Directory in which to create the journal")
      ->type_name("DIR");
  command
      .add_option("--replace", arguments->config,
                  "Replace the stopped book of this name or configuration file")
      ->type_name("CONFIG")
      ->excludes("--dir");
  command.add_flag("--accept-gaps", arguments->accepts_gaps,
                   "Restore what is left of an incomplete or damaged source");
  command.add_option("--book", arguments->book, "Restore the book under this name")
      ->type_name("NAME");
  command
      .add_option_function<std::string>(
          "--until", [arguments](const std::string& text) { arguments->until = text; },
          "Restore the state at this time (UTC unless it has an offset)")
      ->type_name("TIME");
  command
      .add_flag("--before-divergence", arguments->is_before_divergence,
                "Restore the state before the first record from faulty memory")
      ->excludes("--until");
  command
      .add_option("--shm", arguments->shm, "Directory in which to build the book during a replay")
      ->type_name("DIR")
      ->default_str("/dev/shm");
  add_owner_option(command, arguments->owner, "Owner of the new journal");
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
  add_restore(menu);
}

}  // namespace casbook::cli
