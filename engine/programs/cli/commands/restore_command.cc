// restore: creates a journal from a backup and from what is left of the book's own journal.
#include <filesystem>

#include "backup/restore_source.h"
#include "base/clock.h"
#include "base/error.h"
#include "cli/answers.h"
#include "cli/book_options.h"
#include "cli/checkpoint_json.h"
#include "cli/config_file.h"
#include "cli/journal_replacement.h"
#include "cli/owner_option.h"
#include "maintenance/host/mounts.h"
#include "maintenance/rebuild/divergence.h"
#include "maintenance/rebuild/restore.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::cli {

namespace {

constexpr CommandText kRestoreText{
    "restore", "Create a journal from a backup",
    "With --journal, the command replays the records that are left of the book's own\n"
    "journal after the backup, so every answer that survives returns as it was.\n"
    "Without it, the restored book has the state of the backup. It then lacks all later\n"
    "payments, openings, freezes and other changes, even durable ones. The book begins\n"
    "a new incarnation, in which the positions of lost commits are invalid.\n"
    "\n"
    "BACKUP can also be a journal directory or a copy of one. The command keeps all\n"
    "of its records, unless you name a checkpoint file, or pass --until or\n"
    "--before-divergence. The latter drops the records that casbook journal divergence\n"
    "lists. Replaying records needs room for the book, and twice that for a resize.\n"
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
    "  casbook restore /backup/demo --journal /var/lib/casbook/demo --replace demo\n"
    "  casbook restore /backup/demo --dir /srv/audit --book audit\n"
    "  casbook restore /backup/demo --dir /srv/demo2 --until 2026-11-26T09:30:00Z"};

struct RestoreArguments {
  std::string backup;
  std::vector<std::string> journals;
  std::string config;
  daemon::RestoreOptions options;
  std::optional<std::string> until;
  bool is_before_divergence = false;
  bool accepts_gaps = false;
  bool may_build_on_disk = false;
};

void print_restore_warning(const std::string& text) { print_error("warning: " + text); }

Result<void> parse_until(const std::string& text, daemon::RestoreOptions& options) {
  const auto position = parse_integer<uint64_t>(text);
  const auto time_ms = parse_time(text);
  if (position && Position{*position}.term() != 0) {
    options.until = {*position};
  } else if (time_ms) {
    options.limit.time_ms = *time_ms;
    explain_day("--until", text, *time_ms);
  } else {
    return base::bad_argument(
        "--until: expected a time like 2026-11-26T09:30:00Z, or a position, got " +
        base::quoted(text));
  }
  return {};
}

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

Result<std::unique_ptr<backup::RestoreSource>> open_sources(const RestoreArguments& arguments) {
  auto from =
      backup::open_restore_source(arguments.backup, arguments.accepts_gaps, print_restore_warning);
  if (!from) return from;
  for (const std::string& journal : arguments.journals)
    if (auto added = backup::add_journal(**from, journal); !added) return added.error();
  return from;
}

// The book may have grown into the memory that its second copy needs.
Result<daemon::RestoredBook> restore_wherever_it_fits(const backup::RestoreSource& from,
                                                      RestoreArguments arguments) {
  daemon::RestoreOptions& options = arguments.options;
  if (arguments.is_before_divergence)
    if (auto limited = limit_to_sound_part(*from.storage, options); !limited)
      return limited.error();
  auto restored = daemon::restore_book(from, options);
  if (restored || restored.error().code != Code::no_memory || !arguments.may_build_on_disk)
    return restored;
  print_restore_warning(options.shm_directory +
                        " has no room for the book, so the restore builds it on the disk");
  options.shm_directory = options.directory;
  return daemon::restore_book(from, options);
}

Json describe_restored(const daemon::RestoredBook& restored, const RestoreArguments& arguments) {
  Json said = checkpoint_json(restored.checkpoint);
  if (restored.as_of_ms != 0) said["as_of"] = format_time(restored.as_of_ms);
  if (!arguments.until) return said;
  said["last_record"] = restored.last_time_ms ? Json(format_time(restored.last_time_ms)) : Json();
  said["source_ends_earlier"] = !restored.is_cut;
  return said;
}

Result<void> adapt_to_host(const daemon::Config& config, RestoreArguments& arguments) {
  if (config.cluster.is_joining)
    return base::bad_argument(
        "--replace: expected a configuration without cluster.join, because the restored hosts form "
        "a new cluster");
  if (config.cluster.is_set() && !arguments.journals.empty())
    return base::bad_argument(
        "--journal: expected --dir on a host of a cluster, because each host's journal ends "
        "elsewhere. Restore into one directory, and use that as the backup on every host");
  daemon::RestoreOptions& options = arguments.options;
  if (options.shm_directory.empty()) options.shm_directory = config.create.directory;
  if (!options.owner && geteuid() == 0)
    options.owner = journal::find_owner(config.journal.directory + "/state");
  const std::string own = daemon::resolve_path(config.journal.directory);
  const auto is_own = [&](const std::string& path) { return daemon::resolve_path(path) == own; };
  options.places = {config.journal.cold_directory,
                    base::wall_clock_ms() - config.journal.cold_after.count(), own};
  // Nothing may be left of it, apart from an earlier attempt at this restore.
  const auto old = journal::DirectoryStorage::at(own);
  if (old.lacks(".") || (old.has("restoring") && old.lacks("state")))
    std::erase_if(arguments.journals, is_own);
  return {};
}

Result<Json> restore_in_place(RestoreArguments arguments) {
  const auto file = find_config_file(arguments.config);
  const auto config = file ? daemon::read_config(*file) : file.error();
  if (!config) return config.error();
  const bool keeps_all = !arguments.journals.empty();
  if (auto adapted = adapt_to_host(*config, arguments); !adapted) return adapted.error();
  FormerHistory former(*config);
  Json said;
  const auto aside = swap_journal(*config, [&](const std::string& directory) -> Result<void> {
    const auto from = open_sources(arguments);
    if (!from) return from.error();
    const std::string& renamed = arguments.options.book;
    if (const auto book = renamed.empty() ? daemon::book_name_in(**from) : renamed;
        book != config->book)
      return base::bad_argument("--replace: expected a backup of " + config->book + ", not of " +
                                book + ". To rename the book, pass --book " + config->book);
    if (auto saved = former.save_memory(**from, keeps_all); !saved) return saved;
    arguments.options.directory = directory;
    const auto restored = restore_wherever_it_fits(**from, arguments);
    if (!restored) return restored.error();
    said = describe_restored(*restored, arguments);
    former.compare(**from, restored->checkpoint.position);
    return {};
  });
  if (!aside) return aside.error();
  said["old_journal"] = aside->empty() ? Json() : Json(*aside);
  former.report(*aside, said);
  said["next"] =
      std::string(config->cluster.is_set() ? "restore the same backup on the other hosts, and then "
                                           : "") +
      "run `systemctl start casbook@" + config->book + "` or `casbook serve " + arguments.config +
      " --background`";
  return said;
}

Result<Json> restore(RestoreArguments arguments, const Common& common) {
  daemon::RestoreOptions& options = arguments.options;
  if (arguments.until)
    if (auto parsed = parse_until(*arguments.until, options); !parsed) return parsed.error();
  arguments.may_build_on_disk = options.shm_directory.empty();
  if (!arguments.config.empty()) return restore_in_place(std::move(arguments));
  if (options.directory.empty())
    return base::bad_argument(
        "expected --dir with a directory, or --replace with a configuration file");
  if (options.shm_directory.empty()) options.shm_directory = common.directory;
  const auto from = open_sources(arguments);
  const auto restored = from ? restore_wherever_it_fits(**from, arguments) : from.error();
  if (!restored && restored.error().code == Code::book_exists)
    return base::reword(restored.error(),
                        restored.error().detail + ". To replace a stopped book, use --replace");
  if (!restored) return restored.error();
  Json said = describe_restored(*restored, arguments);
  said["next"] = "use " + options.directory +
                 " as a backup, or serve it with `casbook serve --book NAME --dir`";
  return said;
}

ExitCode restore_backup(const RestoreArguments& arguments, const Common& common) {
  const auto restored = restore(arguments, common);
  if (!restored) return refuse(common, restored.error());
  print_object(*restored, common.json);
  return ExitCode::done;
}

}  // namespace

void add_restore_command(Menu& menu) {
  auto arguments = std::make_shared<RestoreArguments>();
  daemon::RestoreOptions& options = arguments->options;
  CLI::App& command = menu.plain_command(
      menu.root(), kRestoreText,
      [arguments](const Common& common) { return restore_backup(*arguments, common); });
  command
      .add_option("BACKUP", arguments->backup,
                  "Backup or journal directory, or a checkpoint file in it")
      ->required()
      ->type_name("");
  command
      .add_option("--journal", arguments->journals,
                  "Continue with what is left of this journal (may be repeated)")
      ->type_name("DIR")
      ->allow_extra_args(false);
  command.add_option("--dir", options.directory, "Directory in which to create the journal")
      ->type_name("DIR");
  command
      .add_option("--replace", arguments->config,
                  "Replace the stopped book of this name or configuration file")
      ->type_name("CONFIG")
      ->excludes("--dir");
  command.add_flag("--accept-gaps", arguments->accepts_gaps,
                   "Restore what is left of an incomplete or damaged source");
  command.add_option("--book", options.book, "Restore the book under this name")->type_name("NAME");
  command
      .add_option_function<std::string>(
          "--until", [arguments](const std::string& text) { arguments->until = text; },
          "Restore the state at a position, a time or the start of a day (UTC)")
      ->type_name("POSITION|TIME");
  command
      .add_flag("--before-divergence", arguments->is_before_divergence,
                "Restore the state before the first record from faulty memory")
      ->excludes("--until", "--journal");
  command
      .add_option("--shm", options.shm_directory,
                  "Directory in which to build the book during a replay")
      ->type_name("DIR")
      ->default_str("/dev/shm");
  add_owner_option(command, options.owner, "Owner of the new journal");
}

}  // namespace casbook::cli
