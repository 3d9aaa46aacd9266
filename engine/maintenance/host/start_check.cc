#include "maintenance/host/start_check.h"

#include <algorithm>

#include <unistd.h>

#include "base/error.h"
#include "base/shell_word.h"
#include "journal/directory_storage.h"
#include "journal/lost_segments.h"
#include "journal/lost_tail.h"
#include "maintenance/host/journal_advice.h"
#include "maintenance/host/witness.h"

namespace casbook::daemon {

namespace {

using journal::DirectoryStorage;
using journal::JournalState;
using journal::Witnessed;

Error describe_older_journal(const Config& config, const std::string& evidence) {
  const std::string directory = base::shell_path(config.journal.directory);
  return base::error_of(
      Code::damaged,
      "the journal is older than it has been, and would pay acknowledged IDs again: " + evidence +
          ". Put the newer disk back, or " + advise_recovery(config) + ". BACKUP can be " +
          directory + " if you accept the loss. See 'A disk that was rolled back' in runbook.md");
}

Error describe_missing_witness(const Config& config) {
  return base::error_of(Code::no_permission,
                        "the daemon cannot create " + list_witness_places(config).front() +
                            ", in which it notes how far the journal has been. Create that file, "
                            "and give it to the daemon's user");
}

// The start finishes an installation. Until then, the files do not say where the journal ends.
std::optional<uint64_t> find_early_end(const DirectoryStorage& storage,
                                       const Witnessed& witnessed) {
  if (!storage.lacks("install")) return std::nullopt;
  return journal::find_end_before(storage, witnessed.journal_id, witnessed.durable.lsn());
}

Result<void> expect_whole_tail(const DirectoryStorage& storage, const Witnessed& own) {
  if (own.cut_term == 0)
    if (const auto whole = journal::expect_segments(storage); !whole)
      return base::reword(whole.error(),
                          whole.error().detail + ". See 'Recover a single host' in runbook.md");
  const auto end_lsn = find_early_end(storage, own);
  if (!end_lsn) return {};
  return advise_cut(storage, journal::describe_lost_tail(storage, *end_lsn, own.durable));
}

Result<void> expect_not_older(const Config& config, const DirectoryStorage& storage,
                              const JournalState& state, const Witnessed& own,
                              const Witnessed& witnessed) {
  if (witnessed.journal_id != state.journal_id) return {};
  if (state.reserved_term < witnessed.reserved_term)
    return describe_older_journal(
        config, storage.describe() + " has reserved term " + std::to_string(state.reserved_term) +
                    ", but it had reserved term " + std::to_string(witnessed.reserved_term));
  if (own.cut_term >= witnessed.reserved_term || own.durable >= witnessed.durable) return {};
  const auto end_lsn = find_early_end(storage, witnessed);
  if (!end_lsn) return {};
  return describe_older_journal(
      config, journal::describe_lost_tail(storage, *end_lsn, witnessed.durable).detail);
}

Result<void> check_single_host(const Config& config, const DirectoryStorage& storage,
                               const JournalState& state, const Witnessed& witnessed) {
  const Witnessed own = journal::read_own_witness(storage);
  if (auto whole = expect_whole_tail(storage, own); !whole) return whole;
  if (auto current = expect_not_older(config, storage, state, own, witnessed); !current)
    return current;
  // The last daemon may have had another configuration file, or none, and so another witness.
  const auto former = Witness(own.path).read();
  return former ? expect_not_older(config, storage, state, own, *former) : Result<void>();
}

// Returns whether the journal replaces the one that the witness knows.
Result<bool> compare_with_witness(const Config& config, const Witness& witness) {
  const std::string& path = witness.path();
  if (path.empty()) return describe_missing_witness(config);
  if (access(path.c_str(), F_OK) == 0 && access(path.c_str(), R_OK | W_OK) != 0)
    return base::error_of(Code::no_permission,
                          "the daemon must be able to write " + path +
                              ", in which it notes how far the journal has been. Give that file to "
                              "the daemon's user");
  const auto witnessed = witness.read();
  if (!witnessed) return witnessed.error();
  const auto storage = DirectoryStorage::at(config.journal.directory);
  const auto state = journal::read_state(storage);
  if (!state && state.error().code != Code::book_missing) return state.error();
  if (state && state->cluster == 0)
    if (auto current = check_single_host(config, storage, *state, *witnessed); !current)
      return current.error();
  if (witnessed->journal_id == 0 || (state && state->journal_id == witnessed->journal_id))
    return false;
  const auto names = storage.list();
  if (!names) return storage.lacks(".") ? Result<bool>(true) : names.error();
  const auto is_segment = [](const auto& name) {
    return journal::segment_number(name).has_value();
  };
  if (std::ranges::none_of(*names, is_segment)) return true;
  if (!state) return false;  // Opening the journal reports that.
  return base::error_of(
      Code::foreign_journal,
      storage.describe() +
          " is not the journal that this host has served last, and may lack its payments. Check "
          "journal.directory. To serve this one all the same, run `truncate --size 0 " +
          base::shell_path(path) + "`");
}

}  // namespace

Result<void> check_against_witness(const Config& config) {
  const auto is_replaced = compare_with_witness(config, Witness(config));
  return is_replaced ? Result<void>() : is_replaced.error();
}

Result<void> admit_journal(const Config& config) {
  const Witness witness(config);
  const auto is_replaced = compare_with_witness(config, witness);
  if (!is_replaced) return is_replaced.error();
  // This comes before the first segment, with which the next start would refuse the journal.
  return *is_replaced ? witness.write({.has_served = true}) : Result<void>();
}

}  // namespace casbook::daemon
