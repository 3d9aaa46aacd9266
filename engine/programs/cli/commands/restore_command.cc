// restore: creates a journal from a backup and from what is left of the book's own journal.
#include <filesystem>

#include "backup/restore_source.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/shell_word.h"
#include "cli/answers.h"
#include "cli/book_options.h"
#include "cli/checkpoint_json.h"
#include "cli/config_file.h"
#include "cli/journal_replacement.h"
#include "cli/owner_option.h"
#include "maintenance/host/mounts.h"
#include "maintenance/rebuild/divergence.h"
#include "maintenance/rebuild/restore.h"
#include "maintenance/rebuild/restore_notes.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::cli {

namespace {

constexpr CommandText kRestoreText{
    "restore", "Create a journal from a backup",
    "--replace restores the stopped book that a configuration file describes. It keeps\n"
    "every later record that is left in this host's journal or memory, sets the old\n"
    "journal aside, and prints the next step. If it cannot keep them, as in a cluster,\n"
    "it refuses until --drop-after or --until says what to drop. To restore a cluster,\n"
    "restore the same backup on every host.\n"
    "\n"
    "--dir only creates a journal, which can also serve as the backup for other hosts.\n"
    "It has the state of BACKUP, continued by each --journal. With --book and another\n"
    "name, it is a separate book for a drill or an audit.\n"
    "\n"
    "BACKUP can also be a journal directory, or a checkpoint file in one. Replaying\n"
    "records needs room for the book, and twice that for a resize. An interrupted\n"
    "restore can be repeated, and no daemon serves its result.\n"
    "\n"
    "The book begins a new incarnation, and repeats no fencing token of an earlier\n"
    "restore. It learns of those from a note in BACKUP, so a copied or read-only\n"
    "backup needs --after-term.\n"
    "\n"
    "Missing parent directories are created. If root runs the command, the journal\n"
    "belongs to the first of these that applies: --owner, the owner of the directory\n"
    "or of its parent (unless that is root), or the user casbook.\n"
    "\n"
    "Examples:\n"
    "  casbook restore /backup/demo --replace demo\n"
    "  casbook restore /backup/demo --dir /srv/audit --book audit\n"
    "  casbook restore /backup/demo --dir /srv/demo2 --until 2026-11-26T09:30:00Z"};

struct RestoreArguments {
  std::string backup;
  std::vector<std::string> journals;
  std::string config;
  daemon::RestoreOptions options;
  std::optional<std::string> until;
  std::optional<uint64_t> drop_after;
  std::optional<uint64_t> after_term;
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

Result<void> plan_terms(const backup::RestoreSource& from, RestoreArguments& arguments) {
  daemon::RestoreOptions& options = arguments.options;
  // Daily drills would use up the terms of the book itself.
  const bool is_drill = arguments.config.empty() && !options.book.empty() &&
                        options.book != daemon::book_name_in(from);
  options.notes.emplace();
  if (!is_drill) options.notes = daemon::list_restore_notes(from, options.directory);
  options.needs_note = !arguments.after_term;
  if (arguments.after_term)
    options.used_term = std::max(options.used_term, *arguments.after_term + kTermStarts);
  if (is_drill || arguments.after_term) return {};
  return daemon::expect_known_restores(from, *options.notes, options.used_term);
}

// The book may have grown into the memory that its second copy needs.
Result<daemon::RestoredBook> restore_wherever_it_fits(const backup::RestoreSource& from,
                                                      RestoreArguments arguments) {
  daemon::RestoreOptions& options = arguments.options;
  if (auto planned = plan_terms(from, arguments); !planned) return planned.error();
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

std::string write_dropping_command(const RestoreArguments& arguments, Position after) {
  const daemon::RestoreOptions& options = arguments.options;
  std::string line = "casbook restore " + base::shell_path(arguments.backup) + " --replace " +
                     base::shell_path(arguments.config);
  for (const std::string& journal : arguments.journals)
    line += " --journal " + base::shell_path(journal);
  if (!options.book.empty()) line += " --book " + base::shell_word(options.book);
  if (!arguments.may_build_on_disk) line += " --shm " + base::shell_path(options.shm_directory);
  if (arguments.until) line += " --until " + base::shell_word(*arguments.until);
  if (arguments.is_before_divergence) line += " --before-divergence";
  if (arguments.accepts_gaps) line += " --accept-gaps";
  if (arguments.after_term) line += " --after-term " + std::to_string(*arguments.after_term);
  return line + " --drop-after " + std::to_string(after.value);
}

// Refuses to drop a change of this host that the arguments have not given up.
Result<void> expect_consent(const FormerHistory::Loss& loss, const RestoreArguments& arguments,
                            bool is_cluster) {
  const daemon::RestoreOptions& options = arguments.options;
  const uint64_t first = loss.records.first;
  if ((arguments.drop_after && Position{*arguments.drop_after}.lsn() < first) ||
      (options.until && options.until->lsn() < first) ||
      (loss.first_change && options.limit.time_ms < loss.first_change->time_ms))
    return {};
  const std::string way_to_keep =
      is_cluster ? "To keep them, see 'Loss of a majority' in runbook.md"
                 : "They do not continue the backup, but you can carry them over afterwards";
  return base::bad_argument(
      "the restored book would lack " + backup::describe_records(loss.records) +
      " of this host, which may have been acknowledged as durable. " + way_to_keep +
      ". To drop them, run: " + write_dropping_command(arguments, loss.after));
}

// Continues the source with the host's own records, as far as the arguments keep them.
Result<void> take_former_history(FormerHistory& former, backup::RestoreSource& from,
                                 RestoreArguments& arguments, bool is_cluster) {
  daemon::RestoreOptions& options = arguments.options;
  const Position last_kept{arguments.drop_after.value_or(UINT64_MAX)};
  const bool keeps_later_records =
      std::min(last_kept.lsn(), options.until.value_or(last_kept).lsn()) > from.last.lsn();
  // Each host of a cluster has to begin with the same state, but their journals end elsewhere.
  const bool is_continued = keeps_later_records && !is_cluster && !arguments.is_before_divergence &&
                            std::filesystem::is_directory(arguments.backup);
  if (auto opened = former.open(from, is_continued); !opened) return opened;
  const auto loss = former.find_loss(from, from.last.lsn());
  if (loss)
    if (auto given = expect_consent(*loss, arguments, is_cluster); !given) return given;
  // The source keeps what it has after the place at which the host's history has left it.
  const bool is_at_fork = last_kept.value == 0 || (loss && loss->after == last_kept);
  if (arguments.drop_after && !is_at_fork && !arguments.until && last_kept != from.last) {
    if (!is_continued)
      return base::bad_argument("--drop-after: expected " + std::to_string(from.last.value) +
                                ", where the backup ends. To go back further, use --until");
    options.until = last_kept;
  }
  // The restore refuses to pass a damaged end without --accept-gaps.
  if (from.end && !arguments.drop_after) from.end = former.expect_witnessed(from);
  options.used_term = former.promised_term();
  if (former.is_renumbered() && !arguments.after_term) arguments.after_term = 0;
  return {};
}

Result<Json> restore_in_place(RestoreArguments arguments) {
  const auto file = find_config_file(arguments.config);
  const auto config = file ? daemon::read_config(*file) : file.error();
  if (!config) return config.error();
  if (auto adapted = adapt_to_host(*config, arguments); !adapted) return adapted.error();
  FormerHistory former(*config);
  std::optional<FormerHistory::Loss> loss;
  Json said;
  const auto aside = swap_journal(*config, [&](const std::string& directory) -> Result<void> {
    const auto from = open_sources(arguments);
    if (!from) return from.error();
    const std::string& renamed = arguments.options.book;
    if (const auto book = renamed.empty() ? daemon::book_name_in(**from) : renamed;
        book != config->book)
      return base::bad_argument("--replace: expected a backup of " + config->book + ", not of " +
                                book + ". To rename the book, pass --book " + config->book);
    if (auto taken = take_former_history(former, **from, arguments, config->cluster.is_set());
        !taken)
      return taken;
    arguments.options.directory = directory;
    const auto restored = restore_wherever_it_fits(**from, arguments);
    if (!restored) return restored.error();
    said = describe_restored(*restored, arguments);
    loss = former.find_loss(**from, restored->checkpoint.position.lsn());
    return {};
  });
  if (!aside) return aside.error();
  said["old_journal"] = aside->empty() ? Json() : Json(*aside);
  if (loss) {
    if (const std::string kept = former.keep_memory(); !kept.empty()) said["old_memory"] = kept;
    said["left_out"] = {{"first_lsn", loss->records.first}, {"last_lsn", loss->records.last}};
  }
  former.release_memory();
  said["next"] =
      std::string(config->cluster.is_set() ? "restore the same backup on the other hosts, and then "
                                           : "") +
      "run `systemctl start casbook@" + config->book + "` or `casbook serve " +
      base::shell_path(arguments.config) + " --background`";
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
  // Other hosts may restore the result. Without this mark, they would take a copy for the original.
  if (auto marked = daemon::mark_original_backup(options.directory); !marked) return marked.error();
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
  command
      .add_option("--drop-after", arguments->drop_after,
                  "Give up this host's records after that position (0: all)")
      ->type_name("POSITION")
      ->needs("--replace");
  command
      .add_option("--after-term", arguments->after_term,
                  "Highest term of any restore since the backup, or 0 if there was none")
      ->type_name("TERM")
      ->check(CLI::Range(uint64_t{0}, uint64_t{kTermMax}).description(""));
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
