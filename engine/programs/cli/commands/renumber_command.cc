// journal renumber: a backup in which the book's terms begin again.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "daemon/cluster/founding.h"
#include "journal/backup.h"
#include "journal/directory_storage.h"
#include "journal/ownership.h"
#include "journal/readers.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/rebuild/renumbering.h"
#include "maintenance/rebuild/restore_notes.h"

namespace casbook::cli {

namespace {

constexpr CommandText kRenumberText{
    "renumber", "Make a backup in which the book's terms begin again",
    "Use this when a book is running out of its 32,767 terms. The command reads the\n"
    "whole journal of a stopped daemon, and writes a backup to the new or empty\n"
    "directory TARGET. Put that backup into service with casbook restore. The journal\n"
    "is not changed. The command needs enough memory for the book.\n"
    "\n"
    "The backup keeps all state, the payment IDs and the history. Every position\n"
    "keeps its log sequence number (LSN), and moves to term 1. The book refuses the\n"
    "earlier positions and fencing tokens. New tokens can be lower than the old\n"
    "ones, so other systems that compare tokens must be reset.\n"
    "\n"
    "In a cluster, stop all daemons, and use the journal for which\n"
    "casbook journal verify prints the highest position.\n"
    "\n"
    "Example:\n"
    "  casbook journal renumber /var/lib/casbook/demo /backup/demo-renumbered"};

struct RenumberArguments {
  std::string directory, target, shm;
  bool accepts_gaps = false;
};

Result<daemon::Renumbered> renumber_journal(const RenumberArguments& arguments,
                                            const Common& common) {
  // Before the lock, so that a directory which is not a journal gets no lock file.
  const auto from = journal::DirectoryStorage::observe(arguments.directory);
  if (!from) return from.error();
  if (auto current = daemon::expect_not_superseded(**from); !current) return current.error();
  const auto lock = daemon::LockFile::hold(arguments.directory);
  if (!lock) return lock.error();
  const auto owner = geteuid() == 0 ? journal::find_owner(arguments.directory) : std::nullopt;
  if (auto made = journal::make_directory_for(arguments.target, owner); !made) return made.error();
  const auto to = journal::DirectoryStorage::open(arguments.target);
  if (!to) return to.error();
  auto ready = journal::expect_empty(**to);
  if (ready)
    ready =
        journal::restrict_directory(arguments.target, journal::find_readers(arguments.directory));
  if (!ready) return ready.error();
  auto renumbered = daemon::renumber_terms(
      **from, **to,
      {.shm_directory = arguments.shm.empty() ? common.directory : arguments.shm,
       .accepts_gaps = arguments.accepts_gaps});
  if (!renumbered) return renumbered;
  const auto marked = daemon::mark_original_backup(arguments.target);
  return marked ? renumbered : marked.error();
}

}  // namespace

void add_renumber_command(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<RenumberArguments>();
  CLI::App& command = menu.plain_command(group, kRenumberText, [arguments](const Common& common) {
    const auto renumbered = renumber_journal(*arguments, common);
    if (!renumbered) return refuse(common, renumbered.error());
    print_object({{"former_position", std::to_string(renumbered->last_before.value)},
                  {"position", std::to_string(renumbered->last_after.value)}},
                 common.json);
    return ExitCode::done;
  });
  command.add_option("DIR", arguments->directory, "Directory of the journal")
      ->required()
      ->type_name("");
  command.add_option("TARGET", arguments->target, "Directory for the backup")
      ->required()
      ->type_name("");
  command.add_flag("--accept-gaps", arguments->accepts_gaps,
                   "Continue although the archive lacks some of the history");
  command.add_option("--shm", arguments->shm, "Directory of the book, and for building its copy")
      ->type_name("DIR")
      ->default_str("/dev/shm");
}

}  // namespace casbook::cli
