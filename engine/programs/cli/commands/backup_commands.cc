// checkpoint, backup, restore.
#include <filesystem>

#include "backup/book_backup.h"
#include "backup/book_restore.h"
#include "base/error.h"
#include "base/quote.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/owner_option.h"
#include "daemon/cluster/divergence.h"
#include "history/archive.h"
#include "journal/directory_storage.h"
#include "journal/segment_records.h"
#include "shared/time_text.h"

namespace casbook::cli {

namespace {

using journal::DirectoryStorage;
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
    "backup", "Back up a book while its daemon is running",
    "Writes a checkpoint, copies it to the directory TARGET, and verifies the copy.\n"
    "If the journal has an archive, the backup includes it. Payments continue\n"
    "meanwhile.\n"
    "\n"
    "TARGET must be new or empty. Missing parent directories are created. If root\n"
    "runs the command, the backup belongs to the owner of the journal.\n"
    "\n"
    "Examples:\n"
    "  casbook backup demo /backup/demo-2026-11-26\n"
    "  casbook restore /backup/demo-2026-11-26 --dir /var/lib/casbook/demo"};

constexpr CommandText kRestoreText{
    "restore", "Create a journal from a backup",
    "The restored book has the state of the backup. Every payment made after the\n"
    "restored position is missing from it, even if it was acknowledged as durable.\n"
    "All other later changes are undone too: opened ledgers and accounts, freezes,\n"
    "closures, limits and settings. Repeat them before you start the programs that\n"
    "pay. The book begins a new incarnation, in which the positions of the lost\n"
    "commits are invalid.\n"
    "\n"
    "--dir names the directory of the new journal, and must not contain a journal\n"
    "yet. Before you start the daemon, remove the previous book with casbook destroy,\n"
    "or give the restored book another name with --book. To restore a cluster,\n"
    "restore the same backup on every host, and start each daemon with its [cluster]\n"
    "section.\n"
    "\n"
    "With --until or --before-divergence, BACKUP is a journal directory or a copy of\n"
    "one. The command replays it, which needs enough memory for the book. The result\n"
    "can serve as the backup for other hosts. --before-divergence drops the records\n"
    "that casbook journal divergence lists. Without either option, the command reads\n"
    "only the newest checkpoint of a journal, and drops the records after it.\n"
    "\n"
    "Missing parent directories are created. If root runs the command, the journal\n"
    "belongs to the first of these that applies: --owner, the owner of the directory\n"
    "or of its parent (unless that is root), or the user casbook.\n"
    "\n"
    "Examples:\n"
    "  casbook restore /backup/demo-2026-11-26 --dir /var/lib/casbook/demo\n"
    "  casbook restore /backup/demo-2026-11-26 --dir /srv/audit --book audit\n"
    "  casbook restore /var/lib/casbook/demo --dir /srv/demo2 --until 2026-11-26T09:30:00Z\n"
    "  casbook serve --book demo --dir /var/lib/casbook/demo"};

constexpr uint32_t kCopyTriesMax = 3;  // the daemon may remove the one that is copied

struct BackupArguments {
  std::string book, target;
  milliseconds timeout = std::chrono::minutes(10);
  bool without_archive = false;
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

// A host that has joined a cluster lacks the records from before that, and so does its backup.
void warn_of_gaps(const std::string& backup, Position last) {
  const auto archive = past::verify_archive(backup, last);
  if (!archive)
    print_error("warning: the archive of the backup cannot be read: " + archive.error().message());
  else if (!archive->gaps.empty())
    print_error(
        "warning: the backup has the complete book, but its history has gaps. Old payments may be "
        "missing from statements, and refunds of them may fail. In a cluster, another host may "
        "have the missing records");
}

ExitCode take_backup(const BackupArguments& arguments, const Common& common) {
  auto book = Book::attach(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  for (uint32_t tries = 1;; ++tries) {
    const auto position = book->request_checkpoint(arguments.timeout);
    if (!position) return refuse(common, position.error());
    const auto copied = backup::copy_book(*book, *position, arguments.target, arguments.without_archive ? backup::Archive::omitted : backup::Archive::included);
    if (!copied && copied.error().code == Code::book_missing && tries < kCopyTriesMax) continue;
    if (!copied) return refuse(common, copied.error());
    if (!arguments.without_archive && past::has_archive(book->status().journal.directory))
      warn_of_gaps(arguments.target, *position);
    print_object(checkpoint_json(*copied), common.json);
    return ExitCode::done;
  }
}

struct RestoreArguments {
  std::string backup, directory, book, shm;
  std::optional<std::string> until;
  bool is_before_divergence = false;
  std::optional<journal::Owner> owner;
};

Result<std::unique_ptr<DirectoryStorage>> open_restore_target(const RestoreArguments& arguments) {
  const std::string& path = arguments.directory;
  if (auto made = journal::make_directory_for(path, arguments.owner); !made) return made.error();
  if (const auto owner = journal::find_owner(path); !arguments.owner && owner && owner->user == 0)
    if (auto given = journal::make_directory_for(path, journal::find_service_user_as_root()); !given)
      return given.error();
  return DirectoryStorage::open(path);
}

Result<journal::CheckpointInfo> restore_sound_part(const journal::Storage& from,
                                                   journal::Storage& to,
                                                   const journal::RestoreRequest& request,
                                                   const std::string& shm) {
  const auto divergent = daemon::find_divergent_record(from, shm);
  if (!divergent) return divergent.error();
  if (*divergent) return daemon::restore_before(from, to, request, **divergent);
  return base::bad_argument(
      "--before-divergence: expected a journal with a divergent record, but " + from.describe() +
      " has none");
}

Result<int64_t> read_until(const std::string& text, const journal::Storage& from) {
  const auto time_ms = parse_time(text);
  if (!time_ms)
    return base::bad_argument("--until: expected a time like 2026-11-26T09:30:00Z, got " +
                              base::quoted(text));
  const auto earliest_ms = daemon::find_earliest_time(from);
  if (!earliest_ms) return earliest_ms.error();
  if (*time_ms >= *earliest_ms) return *time_ms;
  return base::bad_argument("--until: expected " + format_time(*earliest_ms) +
                            " or later, because " + from.describe() + " has no earlier state");
}

void warn_of_missing_note(const Error& error) {
  print_error(
      "warning: this restore could not be recorded in the parent directory of --dir, so another "
      "restore of the book may repeat its positions and fencing tokens: " +
      error.message());
}

// A backup has no segments. A copy of a journal directory has, and they may continue its
// checkpoint.
Result<bool> has_records_after(const journal::Storage& from, Position position) {
  auto segments = journal::list_segments(from, 0, position.lsn() + 1);
  if (!segments) return segments.error();
  journal::EntryReader reader(from, std::move(*segments));
  bool is_found = false;
  while (!is_found) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    journal::for_each_record(**entry, [&](std::span<const uint64_t> words) {
      is_found |= Position{words[2]}.lsn() > position.lsn();
    });
  }
  return is_found;
}

void warn_of_dropped_records(const journal::Storage& from, Position restored) {
  const auto has_later = has_records_after(from, restored);
  if (has_later && !*has_later) return;
  if (!has_later)
    print_error("warning: the journal segments cannot be read: " + has_later.error().message());
  print_error("warning: " + from.describe() + " is a journal directory that " +
              (has_later ? "has" : "may have") +
              " records after the restored checkpoint. The restored book lacks those payments and "
              "changes, even if they were durable. To keep them, restore again into an empty "
              "directory, and pass --until with the present time");
}

Result<Json> restore(const RestoreArguments& arguments, const Common& common) {
  std::error_code ignored;
  const auto path = std::filesystem::absolute(arguments.backup, ignored);
  const bool is_file = journal::checkpoint_position(path.filename().string()) &&
                       std::filesystem::is_regular_file(path, ignored);
  const auto from =
      DirectoryStorage::observe(is_file ? path.parent_path().string() : arguments.backup);
  if (!from) return from.error();
  const auto until_ms = arguments.until ? read_until(*arguments.until, **from) : int64_t{0};
  if (!until_ms) return until_ms.error();
  const auto to = open_restore_target(arguments);
  if (!to) return to.error();
  const journal::RestoreRequest request{.book = arguments.book,
                                        .checkpoint = is_file ? path.filename().string() : "",
                                        .on_note_failure = warn_of_missing_note};
  const std::string& shm = arguments.shm.empty() ? common.directory : arguments.shm;
  Json of_cut = Json::object();
  const auto restore_checkpoint =
      [&](const journal::RestoreRequest& whole) -> Result<journal::CheckpointInfo> {
    if (arguments.is_before_divergence) return restore_sound_part(**from, **to, whole, shm);
    if (!arguments.until) {
      auto newest = journal::restore(**from, **to, whole);
      if (newest) warn_of_dropped_records(**from, newest->position);
      return newest;
    }
    const auto cut = daemon::restore_until(**from, **to, whole, *until_ms, shm);
    if (!cut) return cut.error();
    of_cut["last_record"] = cut->last_time_ms ? Json(format_time(cut->last_time_ms)) : Json();
    of_cut["source_ends_earlier"] = !cut->is_cut;
    return cut->checkpoint;
  };
  const auto warn = [](const std::string& text) { print_error("warning: " + text); };
  const auto restored = backup::restore_book(**from, **to, request, restore_checkpoint, warn);
  if (!restored) return restored.error();
  Json said = checkpoint_json(*restored);
  said.update(of_cut);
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
  command.add_option("BACKUP", arguments->backup, "Backup directory, or the checkpoint file in it")
      ->required()
      ->type_name("");
  command.add_option("--dir", arguments->directory, "Directory in which to create the journal")
      ->required()
      ->type_name("DIR");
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
  add_book(backup, arguments->book);
  backup.add_option("TARGET", arguments->target, "Directory for the backup")
      ->required()
      ->type_name("");
  add_timeout(backup, *arguments);
  backup.add_flag("--without-archive", arguments->without_archive,
                  "Do not copy the archive of past records");
  add_restore(menu);
}

}  // namespace casbook::cli
