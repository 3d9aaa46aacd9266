#include "maintenance/host/formatting.h"

#include <algorithm>

#include <fcntl.h>
#include <unistd.h>

#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/state_file.h"
#include "maintenance/host/journal_advice.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/mounts.h"
#include "maintenance/host/witness.h"

namespace casbook::daemon {

namespace {

constexpr const char* kFormattedName = "formatted";

// Other checks explain a journal that is there in part, or that cannot be read.
bool has_book_files(const journal::DirectoryStorage& storage) {
  const auto names = storage.list();
  if (!names) return !storage.lacks(".");
  return std::ranges::any_of(*names, [](const std::string& name) {
    return journal::segment_number(name) || journal::checkpoint_position(name) ||
           name == "restoring" || name == "install";
  });
}

bool is_formatted(const std::string& directory) {
  return !directory.empty() && journal::DirectoryStorage::at(directory).has(kFormattedName);
}

Result<void> expect_fit_place(const JournalConfig& config) {
  const std::string& directory = config.directory;
  if (const std::string missing = journal::find_missing_parent(directory); !missing.empty())
    return base::bad_argument("journal.directory: " + missing +
                              " does not exist. Create or mount it");
  if (const std::string point = find_unmounted_point(resolve_path(directory)); !point.empty())
    return base::bad_argument("journal.directory: " + point + " is not mounted. Mount it");
  return config.in_memory ? Result<void>() : expect_disk(directory);
}

Result<void> expect_formattable_place(const Config& config) {
  const std::string& directory = config.journal.directory;
  if (config.cluster.is_joining)
    return base::bad_argument(
        "a host with cluster.join copies the book from the other hosts, and needs no format. Start "
        "its daemon");
  if (auto fit = expect_fit_place(config.journal); !fit) return fit;
  const auto storage = journal::DirectoryStorage::at(directory);
  if (!has_book_files(storage) && !storage.has("state")) return {};
  if (const auto names = storage.list(); !names) return names.error();
  return base::error_of(Code::book_exists, directory + " already contains a journal. Run `" +
                                               spell_host_command("serve", config) +
                                               "`, or choose another directory");
}

Error describe_lost_journal(Code code, const Config& config) {
  return base::error_of(
      code, "this host has served the book " + config.book + ", but " + config.journal.directory +
                " has no journal. Check journal.directory, and mount its disk. If the journal is "
                "lost, " +
                advise_recovery(config) +
                ". To begin a new, empty book that would pay old IDs again, run `" +
                spell_host_command("format", config) + " --forget-lost-book`");
}

// The daemon's user owns the journal, and must be able to write the witness too.
Result<void> reset_witness(const Witness& witness, const std::string& directory) {
  if (auto written = witness.write({.path = resolve_path(directory)}); !written) return written;
  const auto owner = journal::find_owner(directory);
  if (geteuid() != 0 || witness.path().empty() || !owner || owner->user == 0) return {};
  return journal::give_file(
      arena::OsFile(open(witness.path().c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)),
      witness.path(), *owner);
}

Result<void> remove_formatted(const std::string& directory) {
  if (!is_formatted(directory)) return {};
  auto storage = journal::DirectoryStorage::at(directory);
  if (auto removed = storage.remove(kFormattedName); !removed) return removed;
  return storage.sync_directory();
}

}  // namespace

Result<void> format_journal(const Config& config, const FormatOptions& options) {
  const std::string& directory = config.journal.directory;
  if (auto fit = expect_formattable_place(config); !fit) return fit;
  const Witness witness(config);
  const auto witnessed = witness.read();
  if (!witnessed) return witnessed.error();
  if (witnessed->has_served && !options.forgets_lost_book)
    return describe_lost_journal(Code::book_exists, config);
  const auto storage = journal::DirectoryStorage::open(directory);
  if (!storage) return storage.error();
  if (options.owner)
    if (auto given = journal::make_directory_for(directory, options.owner); !given) return given;
  if (auto removed = remove_formatted(witnessed->path); !removed) return removed;
  if (auto reset = reset_witness(witness, directory); !reset) return reset;  // F1
  if (!is_formatted(directory))
    if (const auto file = (*storage)->create(kFormattedName); !file) return file.error();
  return (*storage)->sync_directory();
}

Result<void> expect_journal_or_format(const Config& config) {
  const auto storage = journal::DirectoryStorage::at(config.journal.directory);
  if (config.cluster.is_joining || has_book_files(storage)) return {};
  // A node that has kept its identity gets its log back from the others.
  if (const auto state = journal::read_state(storage); state && state->cluster != 0) return {};
  const auto witnessed = Witness(config).read();
  if (!witnessed) return witnessed.error();
  if (witnessed->has_served) return describe_lost_journal(Code::book_missing, config);
  if (is_formatted(config.journal.directory) || is_formatted(witnessed->path)) return {};
  if (auto fit = expect_fit_place(config.journal); !fit) return fit;
  return base::error_of(
      Code::book_missing,
      config.journal.directory +
          " has no journal. If the book exists, check journal.directory and mount its disk, or " +
          advise_recovery(config) + ". To begin a new book, run `" +
          spell_host_command("format", config) + "`" +
          (config.cluster.is_set() ? " once on each founding host" : ""));
}

Result<void> end_format(const Config& config) {
  const auto witnessed = Witness(config).read();
  if (!witnessed) return witnessed.error();
  if (auto removed = remove_formatted(witnessed->path); !removed) return removed;
  return remove_formatted(config.journal.directory);  // F2
}

}  // namespace casbook::daemon
