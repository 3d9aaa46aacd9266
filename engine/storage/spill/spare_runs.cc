#include "spill/spare_runs.h"

#include <algorithm>
#include <charconv>

#include "base/assert.h"
#include "base/error.h"
#include "base/random_word.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "history/stored_records.h"
#include "journal/directory_storage.h"
#include "log/durable.h"
#include "log/incarnations.h"
#include "spill/id_merge.h"

namespace casbook::spill {

namespace {

constexpr std::string_view kReachPrefix = "reach-";

// Copies the entries of the beginning of `range`. Returns the position up to which `from` has them.
Result<uint64_t> copy_entries(const std::string& from, const std::string& to, SpillRange range,
                              const std::function<bool()>& must_stop) {
  auto chain = open_chain(from);
  if (!chain) return chain.error();
  std::vector<book::RunReader> inputs;
  uint64_t reach = range.after;
  for (book::RunReader& run : chain->runs) {
    if (reach == range.until || !run.range().has(reach + 1)) continue;
    reach = std::min(run.range().until, range.until);
    inputs.push_back(std::move(run));
  }
  if (inputs.empty()) return reach;
  const auto storage = journal::DirectoryStorage::open(to);
  if (!storage) return storage.error();
  const MergeTarget target{**storage, "spare", base::random_word(), {range.after, reach}};
  if (auto merged = merge_id_runs(inputs, target, must_stop); !merged) return merged.error();
  return reach;
}

// A host that has installed a converted book may still have the spare runs of the former one.
Result<void> remove_former_runs(const std::string& directory) {
  const auto ranges = list_runs(directory);
  if (!ranges) return ranges.error();
  for (const SpillRange& range : *ranges) {
    const auto run = book::RunReader::open(directory, range);
    if (!run || !run->header().may_have_long_ids()) continue;
    if (auto removed = journal::DirectoryStorage::at(directory).remove(range.name()); !removed)
      return removed;
  }
  return {};
}

Error lacks_entries(const std::string& directory, SpillRange range) {
  return base::error_of(Code::damaged, directory + "/" + range.name() + " is missing or damaged");
}

// Returns a position after which all entries follow from the records that are kept. The entry of
// an ended hold also needs the record that placed the hold.
Result<uint64_t> search_reach(const commit::Store& store, const std::string& runs,
                              uint64_t dropped_lsn, const std::function<bool()>& must_stop) {
  uint64_t first_kept = log::durable_position(store).value;
  uint64_t last_dependent = 0;
  const auto visit = [&](const book::SpillEntry& entry) {
    if (Position{entry.position()}.lsn() >= dropped_lsn)
      first_kept = std::min(first_kept, entry.position());
    if (!entry.is_id() && book::cell_of(entry).is_hold() &&
        Position{book::cell_of(entry).placed()}.lsn() <= dropped_lsn)
      last_dependent = std::max(last_dependent, entry.position());
  };
  // The tables come first, so that the runs have whatever is evicted meanwhile.
  (void)!book::scan_tables(store, {0, UINT64_MAX}, [&](const book::SpillEntry& entry) {
    visit(entry);
    return Result<void>();
  });
  const uint64_t spilled = book::read_spill_state(store, book::Tables(store)).spilled;
  const auto chain = open_chain(runs);
  if (!chain) return chain.error();
  if (const auto gaps = find_gaps(chain->ranges(), spilled); !gaps.empty())
    return lacks_entries(runs, gaps.front());
  for (const book::RunReader& run : chain->runs) {
    if (Position{run.range().until}.lsn() < dropped_lsn) continue;
    auto scanned = run.scan(visit, must_stop);
    if (!scanned && !must_stop()) mark_suspect(runs, run.range());
    if (!scanned) return scanned.error();
  }
  const Position reach{std::max(first_kept, last_dependent)};
  if (reach.lsn() < dropped_lsn || reach > log::durable_position(store)) return Code::backpressure;
  return reach.value;
}

// The search reads the runs, so the name of an empty file keeps its result.
Result<uint64_t> find_reach(const commit::Store& store, const std::string& journal_directory,
                            uint64_t dropped_lsn, const std::function<bool()>& must_stop) {
  const std::string prefix = std::string(kReachPrefix) + std::to_string(dropped_lsn) + "-";
  const auto spare = journal::DirectoryStorage::open(spare_runs_path(journal_directory));
  const auto names = spare ? (*spare)->list() : spare.error();
  if (!names) return names.error();
  const log::Ancestry ancestry(store);
  uint64_t known = 0;
  for (const std::string& name : *names) {
    const auto run = SpillRange::parse(name);
    uint64_t position = run ? run->until : 0;
    if (name.starts_with(prefix))
      std::from_chars(name.data() + prefix.size(), name.data() + name.size(), position);
    if (position == 0 || ancestry.has_dropped({position}))
      (void)!(*spare)->remove(name);  // else the next call does
    else if (!run)
      known = position;
  }
  if (known != 0) return known;
  auto reach = search_reach(store, book::id_runs_path(journal_directory), dropped_lsn, must_stop);
  if (reach) (void)!(*spare)->create(prefix + std::to_string(*reach));  // else it searches again
  return reach;
}

}  // namespace

std::string spare_runs_path(const std::string& journal_directory) {
  return book::id_runs_path(history::archive_path(journal_directory));
}

Result<void> keep_spare_runs(const commit::Store& store, const std::string& journal_directory,
                             uint64_t dropped_lsn, const std::function<bool()>& must_stop) {
  CASBOOK_ASSERT(dropped_lsn != 0);
  const auto reach = find_reach(store, journal_directory, dropped_lsn, must_stop);
  if (!reach) return reach.error();
  const std::string runs = book::id_runs_path(journal_directory);
  const std::string spare = spare_runs_path(journal_directory);
  if (store.mapping().geometry().is_converted())
    if (auto removed = remove_former_runs(spare); !removed) return removed;
  const auto present = list_runs(spare);
  if (!present) return present.error();
  const uint64_t spilled = book::read_spill_state(store, book::Tables(store)).spilled;
  for (const SpillRange& gap : find_gaps(*present, std::min(*reach, spilled))) {
    const auto copied = copy_entries(runs, spare, gap, must_stop);
    if (!copied) return copied.error();
    if (*copied < gap.until) return lacks_entries(runs, {*copied, gap.until});
  }
  // An earlier writer may have died between its rename and its sync.
  return journal::DirectoryStorage::at(spare).sync_directory();
}

Result<void> restore_from_spare_runs(const std::string& journal_directory, SpillRange gap,
                                     const std::function<bool()>& must_stop) {
  const auto copied = copy_entries(spare_runs_path(journal_directory),
                                   book::id_runs_path(journal_directory), gap, must_stop);
  return copied ? Result<void>() : copied.error();
}

}  // namespace casbook::spill
