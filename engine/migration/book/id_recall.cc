#include "migration/book/id_recall.h"

#include <map>
#include <thread>

#include "base/error.h"
#include "base/probe.h"
#include "book/spill/spill_state.h"
#include "book/spill/spill_view.h"
#include "history/catalog.h"
#include "history/timeline.h"
#include "migration/book/cell_conversion.h"
#include "migration/formats/former_cells.h"
#include "migration/formats/id_spellings.h"
#include "spill/merged_runs.h"
#include "spill/record_entries.h"
#include "spill/run_builder.h"
#include "spill/run_rebuild.h"
#include "spill/spare_runs.h"

namespace casbook::migration {

namespace {

using book::SpillEntry;
using book::SpillWords;
using TakeEntry = std::function<Result<void>(const SpillEntry&)>;

constexpr size_t kSortedEntriesMax = 2'000'000;  // Sorting them takes about 200 MB.
constexpr uint64_t kLongEntryBytes = 64;
constexpr const char* kPiecesName = "ids.converting";

// Returns the latest GONE of the table. The table may still have a spilled ID that no run has kept.
Result<int64_t> recall_tables(const api::Core& core, const TakeEntry& take) {
  return book::scan_tables(core.store, {0, UINT64_MAX}, take);
}

// Refunded sums and the blocks of files never expired, so it leaves them out.
Result<void> recall_history(history::Timeline& timeline, const TakeEntry& take) {
  if (base::mutated(base::Mutant::history_unrecalled)) return {};
  spill::RecordEntries entries(timeline.core(), spill::RecordEntries::Scope::ids_and_holds);
  Result<void> taken;
  const auto take_record = [&](log::Record& record, const arena::FixedHeader& layout) {
    taken = entries.take(record, layout);
    for (const SpillWords& words : entries.entries())
      if (taken) taken = take(SpillEntry(words.data()));
    return static_cast<bool>(taken);
  };
  // A read can list the history again.
  for (const auto ranges = timeline.runs(); const history::Range& range : ranges) {
    const history::Range records = history::intersect(range, {1, timeline.end().lsn()});
    if (records.is_empty()) continue;
    if (auto read = timeline.read_unmoved(history::Selection(records), take_record); !read)
      return read;
    if (!taken) return taken;
  }
  return {};
}

bool is_refusal_of_paid(const SpillEntry& entry, const SpillEntry& paid) {
  return book::is_refused_id(entry) && book::is_paid_id(paid) && paid.form().is_same(entry.form());
}

// Removes copies from entries that have one hash. If the book may have reused IDs, it also removes
// the refusals of one that was paid.
void keep_distinct(std::vector<SpillWords>& group, bool may_have_reused) {
  for (size_t i = group.size(); i-- > 0;) {
    const SpillEntry entry(group[i].data());
    const auto supersedes = [&](const SpillWords& words) {
      const SpillEntry other(words.data());
      return &words != &group[i] &&
             (is_same_entry(entry, other) || (may_have_reused && is_refusal_of_paid(entry, other)));
    };
    if (std::ranges::any_of(group, supersedes))
      group.erase(group.begin() + static_cast<ptrdiff_t>(i));
  }
}

// Merges the former runs and any number of other entries into one run. Those are sorted in pieces
// on disk.
class RunSorter {
 public:
  RunSorter(const commit::Store& store, journal::Storage& pieces, Position last,
            bool may_have_reused)
      : store_(store), pieces_(pieces), last_(last), may_have_reused_(may_have_reused) {}

  Result<void> add(const SpillEntry& entry) {
    builder_.add(SpillEntry(respell(entry).data()));
    return builder_.size() < kSortedEntriesMax ? Result<void>() : write_piece();
  }

  // Only the entries that get another spelling, and with it another hash, have to be sorted again.
  Result<void> add_run(book::RunReader run) {
    Result<void> added;
    const auto scanned = run.scan([&](const SpillEntry& entry) {
      if (added && has_former_spelling(entry)) added = add(entry);
    });
    inputs_.push_back(std::move(run));
    return scanned ? added : scanned;
  }

  Result<void> finish(journal::Storage& runs, int64_t forgotten_ms) {
    if (auto written = write_piece(); !written) return written;
    const uint64_t incarnation = log::Ancestry(store_).incarnation_of(last_);
    spill::IdRunWriter writer(runs, "convert", {{0, last_.value}, hash_seed_, incarnation});
    if (auto merged = merge_inputs(writer); !merged) return merged;
    book::NumberRanges numbers;
    for (const book::RunReader& input : inputs_) numbers.add(input.header().numbers);
    const auto finished = writer.finish(numbers, forgotten_ms);
    return finished ? Result<void>() : finished.error();
  }

 private:
  // The pieces overlap, so their ranges differ only in order to give them names.
  Result<void> write_piece() {
    const book::SpillRange range{0, last_.value + inputs_.size()};
    if (auto written = builder_.write(pieces_, "piece", range, -1); !written) return written;
    auto piece = book::RunReader::open(pieces_.describe(), range);
    if (!piece) return piece.error();
    inputs_.push_back(std::move(*piece));
    return {};
  }

  Result<void> merge_inputs(spill::IdRunWriter& writer) const {
    spill::MergedRuns inputs(inputs_);
    if (auto opened = inputs.open(); !opened) return opened;
    std::vector<SpillWords> group;
    const auto keep = [&](const SpillEntry& entry) {
      if (has_former_spelling(entry)) return;
      std::ranges::copy(entry.words(), group.emplace_back().begin());
      // The converted buckets send a lookup to the runs only for dates up to the conversion.
      if (entry.is_id() && entry.form().own_time_ms() > recent_ms_)
        group.back()[0] |= SpillEntry::kFilteredBit;
    };
    for (; !inputs.is_done(); group.clear()) {
      const uint64_t hash = inputs.next_hash();
      if (auto taken = inputs.take(hash, keep); !taken) return taken;
      keep_distinct(group, may_have_reused_);
      for (const SpillWords& words : group)
        if (auto added = writer.add(SpillEntry(words.data()), hash); !added) return added;
    }
    return {};
  }

  const commit::Store& store_;
  journal::Storage& pieces_;
  const Position last_;
  const bool may_have_reused_;
  const uint64_t hash_seed_ = store_.mapping().geometry().hash_seed;
  const int64_t recent_ms_ = book::Age(store_, book::Tables(store_)).ticked_date_ms();
  spill::RunBuilder builder_{store_, {}};
  std::vector<book::RunReader> inputs_;
};

// The former book and its history.
class IdRecall {
 public:
  explicit IdRecall(const std::shared_ptr<api::Core>& former)
      : core_(*former), catalog_(std::make_shared<history::Catalog>(former)), timeline_(catalog_) {}

  Result<void> open() {
    if (auto opened = timeline_.open(history::Timeline::Tail::omitted); !opened) return opened;
    const auto listing = catalog_->list();
    if (!listing) return listing.error();
    const history::StoredRecords& stored = (*listing)->stored();
    // Releases 0.2 and 0.3 left no trace in the cells when they lengthened a window.
    was_lengthened_ = !has_finite_window(core_.mapping->geometry()) &&
                      std::ranges::any_of(stored.extents(), [](const history::Extent& extent) {
                        return has_finite_window(extent.layout.geometry);
                      });
    return stored.cold_state();
  }

  uint64_t estimate_bytes() const {
    const uint64_t cells = core_.ids.fill().entries_used + core_.tables.hold_cells();
    uint64_t run_bytes = 0;
    if (const auto chain = spill::open_chain(runs_path_))
      for (const book::RunReader& run : chain->runs) run_bytes += run.header().file_bytes();
    // A piece and the new run have each ID. With the history, the pieces have most of them twice.
    if (!needs_history()) return 2 * (run_bytes + cells * kLongEntryBytes);
    return std::max(2 * run_bytes, 3 * timeline_.end().lsn() * kLongEntryBytes) +
           cells * kLongEntryBytes;
  }

  Result<void> write_runs(Position last) {
    if (auto fits = expect_disk_room(directory_, estimate_bytes()); !fits) return fits;
    auto journal = journal::DirectoryStorage::at(directory_);
    (void)!journal.remove_directory(kPiecesName);  // of an earlier attempt
    auto written = rewrite_runs(last);
    (void)!journal.remove_directory(kPiecesName);
    return written;
  }

  bool needs_history() const { return was_lengthened_ || may_have_reused_ids(core_.store); }

  // Returns the runs with a damaged page. Errors: damaged, if neither the spare runs nor the
  // history can replace a run that is damaged or missing.
  Result<std::vector<book::SpillRange>> find_repairable_runs() const {
    const auto chain = spill::open_chain(runs_path_);
    const auto spare = chain ? spill::list_runs(spill::spare_runs_path(directory_)) : chain.error();
    if (!spare) return spare.error();
    std::vector<book::SpillRange> sound;
    std::vector<book::SpillRange> damaged;
    for (const book::RunReader& run : chain->runs) {
      const auto scanned = run.scan([](const SpillEntry&) {});
      if (!scanned && scanned.error().code != Code::damaged) return scanned.error();
      (scanned ? sound : damaged).push_back(run.range());
    }
    const uint64_t spilled = book::read_spill_state(core_.store, core_.tables).spilled;
    for (const book::SpillRange& gap : spill::find_gaps(sound, spilled))
      for (const book::SpillRange& lack : spill::find_gaps(*spare, gap.until)) {
        const uint64_t first_lsn = Position{std::max(gap.after, lack.after)}.lsn() + 1;
        if (lack.until <= gap.after || timeline_.has({first_lsn, Position{lack.until}.lsn()}))
          continue;
        // A daemon then tries to repair them from another host.
        for (const book::SpillRange& range : damaged) spill::mark_suspect(runs_path_, range);
        return base::error_of(Code::damaged,
                              "the conversion needs " + runs_path_ + "/" + gap.name() +
                                  ", which is damaged or missing, and the history cannot replace "
                                  "it. Copy the runs of that range from a backup");
      }
    return damaged;
  }

 private:
  // Damage and restores leave gaps, which a daemon would repair in the same two ways.
  Result<spill::OpenChain> open_whole_chain() {
    const auto damaged = find_repairable_runs();
    if (!damaged) return damaged.error();
    auto runs = journal::DirectoryStorage::at(runs_path_);
    for (const book::SpillRange& range : *damaged)
      if (auto renamed = runs.rename(range.name(), range.name() + ".damaged"); !renamed)
        return renamed.error();
    const auto never = [] { return false; };
    const uint64_t spilled = book::read_spill_state(core_.store, core_.tables).spilled;
    for (const bool is_from_records : {false, true}) {
      const auto chain = spill::open_chain(runs_path_);
      if (!chain) return chain.error();
      for (const book::SpillRange& gap : spill::find_gaps(chain->ranges(), spilled))
        if (auto repaired = is_from_records
                                ? spill::rebuild_runs(timeline_, gap, never)
                                : spill::restore_from_spare_runs(directory_, gap, never);
            !repaired)
          return repaired.error();
    }
    return spill::open_chain(runs_path_);
  }

  // Returns the latest date of an ID that the runs and the table have lost.
  Result<int64_t> recall_runs_and_tables(RunSorter& sorter) {
    auto chain = open_whole_chain();
    if (!chain) return chain.error();
    int64_t forgotten_ms = -1;
    for (book::RunReader& run : chain->runs) {
      forgotten_ms = std::max(forgotten_ms, run.header().forgotten_ms);
      if (auto added = sorter.add_run(std::move(run)); !added) return added.error();
    }
    const auto gone_ms = recall_tables(core_, std::bind_front(&RunSorter::add, &sorter));
    if (!gone_ms) return gone_ms.error();
    const bool has_spilled = book::read_spill_state(core_.store, core_.tables).spilled != 0;
    return has_spilled ? forgotten_ms : *gone_ms;
  }

  // A date from a clock that was far ahead must not refuse the IDs of the coming years.
  int64_t find_last_lost_date(int64_t forgotten_ms) const {
    if (timeline_.has({commit::kFirstLsn, timeline_.end().lsn()})) return -1;
    if (forgotten_ms > 0) return std::min(forgotten_ms, base::wall_clock_ms());
    return was_lengthened_ || may_have_forgotten_ids(core_.store) ? 1 : -1;
  }

  Result<void> rewrite_runs(Position last) {
    const auto pieces = journal::DirectoryStorage::open(directory_ + "/" + kPiecesName);
    if (!pieces) return pieces.error();
    RunSorter sorter(core_.store, **pieces, last, needs_history());
    const auto add = std::bind_front(&RunSorter::add, &sorter);
    const auto forgotten_ms = recall_runs_and_tables(sorter);
    if (!forgotten_ms) return forgotten_ms.error();
    if (needs_history())
      if (auto recalled = recall_history(timeline_, add); !recalled) return recalled;
    const auto runs = journal::DirectoryStorage::open(runs_path_);
    if (!runs) return runs.error();
    if (auto written = sorter.finish(**runs, find_last_lost_date(*forgotten_ms)); !written)
      return written;
    // The spare runs have the former spellings, and lack what was recalled.
    // The daemon copies them again.
    auto archive = journal::DirectoryStorage::at(history::archive_path(directory_));
    return archive.has("ids") ? archive.remove_directory("ids") : Result<void>();
  }

  const api::Core& core_;
  const std::shared_ptr<history::Catalog> catalog_;
  history::Timeline timeline_;
  const std::string directory_ = history::find_journal_directory(core_);
  const std::string runs_path_ = book::id_runs_path(directory_);
  bool was_lengthened_ = false;
};

}  // namespace

Result<std::vector<SpillWords>> recall_ids(const std::shared_ptr<api::Core>& former) {
  history::Timeline timeline(std::make_shared<history::Catalog>(former));
  if (auto opened = timeline.open(history::Timeline::Tail::omitted); !opened) return opened.error();
  std::map<uint64_t, std::vector<SpillWords>> groups;  // by their hash
  const auto add = [&](const SpillEntry& entry) {
    const SpillWords words = respell(entry);
    const uint64_t hash = SpillEntry(words.data()).hash(former->mapping->geometry().hash_seed);
    if (entry.is_id()) groups[hash].push_back(words);
    return Result<void>();
  };
  if (auto recalled = recall_tables(*former, add); !recalled) return recalled.error();
  if (auto recalled = recall_history(timeline, add); !recalled) return recalled.error();
  std::vector<SpillWords> entries;
  for (auto& [hash, group] : groups) {
    keep_distinct(group, true);
    for (const SpillWords& words : group) {
      const SpillEntry entry(words.data());
      const auto is_later_use = [&](const SpillWords& later) {
        const SpillEntry other(later.data());
        return other.position() > entry.position() && other.form().is_same(entry.form());
      };
      if (std::ranges::none_of(group, is_later_use)) entries.push_back(words);
    }
  }
  return entries;
}

Result<void> write_converted_runs(const std::shared_ptr<api::Core>& former, Position last) {
  IdRecall recall(former);
  if (auto opened = recall.open(); !opened) return opened;
  if (auto written = recall.write_runs(last); !written) return written;
  base::fault_point(base::FaultPoint::convert_after_runs);
  return {};
}

Result<bool> needs_history(const std::shared_ptr<api::Core>& former) {
  IdRecall recall(former);
  if (auto opened = recall.open(); !opened) return opened.error();
  return recall.needs_history();
}

Result<void> await_history(const std::shared_ptr<api::Core>& former,
                           const std::function<Result<void>()>& gather,
                           const std::function<bool()>& must_stop) {
  constexpr std::chrono::milliseconds kGatherPause{100};
  constexpr int kOptionalTries = 20;
  const auto is_needed = needs_history(former);
  if (!is_needed) return is_needed.error();
  for (int tries = 0; (*is_needed || tries < kOptionalTries) && !gather(); ++tries) {
    if (must_stop()) return Code::wait_cancelled;
    std::this_thread::sleep_for(kGatherPause);
  }
  return {};
}

Result<void> expect_convertible_runs(const std::shared_ptr<api::Core>& former,
                                     uint64_t other_bytes) {
  IdRecall recall(former);
  if (auto opened = recall.open(); !opened) return opened;
  if (const auto damaged = recall.find_repairable_runs(); !damaged) return damaged.error();
  return expect_disk_room(history::find_journal_directory(*former),
                          recall.estimate_bytes() + other_bytes);
}

Result<void> expect_disk_room(const std::string& directory, uint64_t bytes) {
  const uint64_t free_bytes =
      journal::DirectoryStorage::at(directory).find_free_bytes().value_or(UINT64_MAX);
  if (free_bytes >= bytes) return {};
  return base::error_of(Code::no_space, "the conversion needs " +
                                            std::to_string((bytes >> 20) + 1) + " MiB in " +
                                            directory + ", but only " +
                                            std::to_string(free_bytes >> 20) + " MiB are free");
}

}  // namespace casbook::migration
