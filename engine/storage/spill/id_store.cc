#include "spill/id_store.h"

#include <algorithm>

#include "arena/beside_book.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/error.h"
#include "history/index/indexer.h"
#include "spill/run_builder.h"

namespace casbook::spill {

namespace {

using book::RunHeader;

// Between these, 3 to 30 in a million new IDs are looked for on disk in vain.
constexpr uint64_t kFreshFilterBits = 48;
constexpr uint64_t kFullFilterBits = 32;
constexpr uint64_t kFilterEntriesMin = 4096;
constexpr size_t kFilterBatchHashes = 32;
// A merge interrupts only work that is at least this many times as large.
constexpr uint64_t kInterruptedWorkRatio = 8;

std::vector<SpillRange> ranges_of(std::span<const RunHeader> runs) {
  std::vector<SpillRange> ranges;
  for (const RunHeader& run : runs) ranges.push_back(run.summary.range);
  return ranges;
}

uint64_t count_filtered(std::span<const RunHeader> runs) {
  uint64_t count = 0;
  for (const RunHeader& run : runs) count += run.summary.filtered;
  return count;
}

std::vector<RunHeader> keep_chain(std::vector<RunHeader> runs) {
  const std::vector<SpillRange> chain = choose_chain(ranges_of(runs));
  std::erase_if(runs, [&](const RunHeader& run) {
    return std::ranges::count(chain, run.summary.range) == 0;
  });
  return runs;
}

// A run that was shortened may have been written by a later incarnation than its end belongs to.
bool is_of_history(const commit::Store& store, const RunHeader& run) {
  const log::Ancestry ancestry(store);
  const Position end{run.summary.range.until};
  const std::vector<Incarnation> all = ancestry.list();
  const auto at_end = std::ranges::find(all, ancestry.incarnation_of(end), &Incarnation::id);
  return !ancestry.has_dropped(end) &&
         std::ranges::find(at_end, all.end(), run.incarnation, &Incarnation::id) != all.end();
}

}  // namespace

IdStore::IdStore(const commit::Store& store, std::string book_path,
                 const std::string& journal_directory, uint64_t journal_id)
    : store_(store),
      book_path_(std::move(book_path)),
      journal_directory_(journal_directory),
      owner_{journal_id, store.mapping().geometry().hash_seed,
             book::id_runs_path(journal_directory)} {}

IdStoreState IdStore::state() const {
  const std::lock_guard lock(state_mutex_);
  return state_;
}

journal::FileStamp IdStore::stamp_of(SpillRange range) const {
  const auto stamp = files_.read_stamp(range.name());
  return stamp ? *stamp : journal::FileStamp{};
}

void IdStore::note_damage(SpillRange range, const Error& error) {
  // A lack of descriptors or memory says nothing about the file.
  if (error.code == Code::damaged || error.code == Code::io_error) mark_suspect(directory(), range);
  damaged_[range.name()] = {stamp_of(range), error.message()};
}

Result<book::RunReader> IdStore::open_run(SpillRange range) const {
  auto run = book::RunReader::open(directory(), range);
  if (!run) return run;
  const std::string path = directory() + "/" + range.name();
  if (run->header().hash_seed != owner_.hash_seed || !is_of_history(store_, run->header()))
    return base::error_of(Code::foreign_journal, path);
  // Like a damaged run, it is removed once others cover it.
  if (run->header().may_have_long_ids() && store_.mapping().geometry().is_converted())
    return base::error_of(Code::format_older, path + " is from before the book's conversion");
  return run;
}

Result<void> IdStore::insert_run(Filter& filter, const RunHeader& run,
                                 const MustStop& must_stop) const {
  if (filter.has(run)) return {};
  const auto reader = open_run(run.summary.range);
  if (!reader) return reader.error();
  // The filter is larger than the cache, so the blocks of a batch are prefetched together.
  std::vector<uint64_t> hashes;
  const auto insert_batch = [&] {
    for (const uint64_t hash : hashes) filter.file->insert(hash);
    hashes.clear();
  };
  const auto insert = [&](const book::SpillEntry& entry) {
    if (!entry.is_filtered()) return;
    filter.file->prefetch(hashes.emplace_back(entry.hash(run.hash_seed)));
    if (hashes.size() == kFilterBatchHashes) insert_batch();
  };
  if (auto scanned = reader->scan(insert, must_stop); !scanned) return scanned;
  insert_batch();
  filter.reaches[reader->header().summary.salt] = reader->range().until;
  filter.inserted += run.summary.filtered;
  return {};
}

Result<IdStore::Filter> IdStore::create_filter(uint64_t entries) const {
  const uint64_t planned =
      std::max({entries, 2 * store_.mapping().geometry().payments, kFilterEntriesMin});
  auto file = book::FilterFile::create(book_path_, owner_, planned * kFreshFilterBits);
  if (!file) return file.error();
  return Filter{std::move(*file)};
}

// The filter of the last daemon is used again, so that a restart or a failover waits for no run.
// compact() verifies it afterwards.
Result<void> IdStore::attach_filter(std::span<const RunHeader> runs) {
  const auto former = book::FilterFile::open(book_path_, owner_, true);
  if (former && (*former)->runs_directory() == directory()) {
    const book::RunCatalog catalog = (*former)->read_catalog();
    filter_ = {
        .file = *former, .inserted = catalog.head.inserted, .unverified = catalog.head.covered};
    for (const book::RunSummary& run : catalog.runs) filter_.reaches[run.salt] = run.range.until;
    return {};
  }
  auto created = create_filter(count_filtered(runs));
  if (!created) return created.error();
  filter_ = std::move(*created);
  return {};
}

// Returns the headers of the runs that are not known to be damaged. The headers of the others are
// added to `listed_`, because their sound pages still answer.
Result<std::vector<RunHeader>> IdStore::read_headers(std::vector<SpillRange>& listed,
                                                     std::string& damage) {
  const auto ranges = list_runs(directory());
  if (!ranges) return ranges.error();
  std::vector<RunHeader> runs;
  for (const SpillRange& range : *ranges) {
    const auto known = damaged_.find(range.name());
    const bool is_damaged = known != damaged_.end() && known->second.stamp == stamp_of(range);
    const auto run = open_run(range);
    if (!run && run.error().code == Code::foreign_journal) {
      if (files_.rename(range.name(), range.name() + ".foreign")) ++set_aside_;
      continue;
    }
    listed.push_back(range);
    if (damage.empty() && (is_damaged || !run))
      damage = run ? known->second.reason : run.error().message();
    if (run && !is_damaged) runs.push_back(run->header());
    if (run && is_damaged && std::ranges::count(ranges_of(listed_), range) == 0)
      listed_.push_back(run->header());
  }
  return runs;
}

book::RunCatalog IdStore::make_catalog() const {
  book::RunCatalog catalog;
  book::CatalogHead& head = catalog.head;
  for (const RunHeader& run : listed_) {
    if (run.summary.range.after > head.covered || !filter_.has(run) ||
        catalog.runs.size() == book::kIdRunsMax)
      break;
    catalog.runs.push_back(run.summary);
    head.covered = std::max(head.covered, run.summary.range.until);
    head.ids += run.ids;
    head.bytes += run.file_bytes();
    head.forgotten_ms = std::max(head.forgotten_ms, run.forgotten_ms);
    head.numbers.add(run.numbers);
  }
  head.run_count = catalog.runs.size();
  head.inserted = filter_.inserted;
  return catalog;
}

Result<void> IdStore::publish_locked(const MustStop& must_stop) {
  std::vector<SpillRange> files;
  std::string damage;
  const auto headers = read_headers(files, damage);
  if (!headers) return headers.error();
  std::vector<RunHeader> chain = keep_chain(*headers);
  if (!filter_.file)
    if (auto attached = attach_filter(chain); !attached) return attached;
  for (const RunHeader& run : chain) {
    auto inserted = insert_run(filter_, run, must_stop);
    if (inserted) continue;
    if (inserted.error().code == Code::wait_cancelled) return inserted;
    note_damage(run.summary.range, inserted.error());
    if (damage.empty()) damage = inserted.error().message();
  }
  std::erase_if(chain, [this](const RunHeader& run) { return !filter_.has(run); });
  sound_ = std::move(chain);
  const std::vector<SpillRange> sound = ranges_of(sound_);
  std::erase_if(listed_,
                [&](const RunHeader& run) { return is_covered(run.summary.range, sound); });
  listed_.insert(listed_.end(), sound_.begin(), sound_.end());
  std::ranges::sort(listed_, {}, [](const RunHeader& run) { return run.summary.range.after; });
  base::fault_point(base::FaultPoint::spill_before_publish);
  const book::RunCatalog catalog = make_catalog();
  filter_.file->publish(catalog);
  arena::share_like_book(filter_.file->path(), book_path_);
  if (auto named = filter_.file->take_name(); !named) return named;
  base::fault_point(base::FaultPoint::spill_after_publish);
  uint64_t reach = 0;
  for (const SpillRange& range : files) {
    reach = std::max(reach, range.until);
    if (std::ranges::count(sound, range) != 0 || !is_covered(range, sound)) continue;
    removed_.keep(files_, range.name(), base::monotonic_ns());
    (void)!files_.remove(range.name());  // else the next call does
    unmark_suspect(directory(), range);
    damaged_.erase(range.name());
  }
  const std::lock_guard lock(state_mutex_);
  state_ = {reach,  catalog.head, sound,
            damage, set_aside_,   filter_.is_damaged ? state_.repaired_entries : repaired_};
  return {};
}

Result<void> IdStore::publish(const MustStop& must_stop) {
  const std::lock_guard lock(changing_);
  return publish_locked(must_stop);
}

Result<void> IdStore::spill(const MustStop& must_stop) {
  const IdStoreState before = state();
  if (before.sound.size() >= book::kIdRunsMax)
    return base::error_of(Code::backpressure, directory() + " has too many runs to add another");
  if (auto written = write_spill(store_, directory(), before.published.numbers, must_stop);
      !written)
    return written;
  return publish(must_stop);
}

// Reads every page. An entry that the filter has lost is entered again in place, because payers
// keep using a replaced file until the next spill.
Result<void> IdStore::verify_run(SpillRange range, const MustStop& must_stop) {
  const auto run = open_run(range);
  if (!run) return run.error();
  std::unique_lock lock(changing_);
  const auto file = filter_.has(run->header()) ? filter_.file : nullptr;
  lock.unlock();
  const auto mend = [&](const book::SpillEntry& entry) {
    if (!file || !entry.is_filtered()) return;
    const uint64_t hash = entry.hash(owner_.hash_seed);
    if (file->has_intact(hash) || base::mutated(base::Mutant::filter_unverified)) return;
    const std::lock_guard no_insert(changing_);
    filter_.is_damaged |= file == filter_.file && !file->has_intact(hash);
    repaired_ += file->count_missing_bits(hash) != 0;
    file->insert(hash);
  };
  return run->scan(mend, must_stop);
}

// Verifies the newest run whose entries came with the filter's file. Returns false if none is left.
Result<bool> IdStore::verify_inherited(const MustStop& must_stop) {
  std::unique_lock lock(changing_);
  const auto newest = std::find_if(sound_.rbegin(), sound_.rend(), [this](const RunHeader& run) {
    return run.summary.range.after < filter_.unverified && run.summary.filtered != 0;
  });
  if (newest == sound_.rend()) return false;
  const RunHeader run = *newest;
  lock.unlock();
  const SpillRange range = run.summary.range;
  const auto verified = verify_run(range, compact_meanwhile({&run, 1}, must_stop, 0));
  if (!verified && must_stop()) return verified.error();
  if (!verified) mark_suspect(directory(), range);
  lock.lock();
  filter_.unverified = std::min(filter_.unverified, range.after);
  return true;
}

Result<void> IdStore::verify_suspects(const MustStop& must_stop) {
  const auto listed = list_runs(directory());
  if (!listed) return listed.error();
  for (const SpillRange& range : *listed) {
    std::unique_lock lock(changing_);
    const auto known = damaged_.find(range.name());
    const bool is_suspected = is_suspect(directory(), range);
    if (known != damaged_.end() && known->second.stamp == stamp_of(range) && is_suspected) continue;
    if (known == damaged_.end() && !is_suspected) continue;
    lock.unlock();
    auto scanned = verify_run(range, must_stop);
    if (!scanned && scanned.error().code == Code::wait_cancelled) return scanned;
    lock.lock();
    if (scanned) {
      unmark_suspect(directory(), range);
      damaged_.erase(range.name());
    } else {
      note_damage(range, scanned.error());
    }
  }
  return {};
}

Result<void> IdStore::replace_filter(const MustStop& must_stop) {
  std::unique_lock lock(changing_);
  CASBOOK_ASSERT(filter_.file != nullptr);
  const std::vector<RunHeader> runs = sound_;
  const bool has_former = filter_.file->has_name();
  const bool is_doubtful = filter_.is_damaged || filter_.unverified != 0;
  lock.unlock();
  auto filter = create_filter(count_filtered(runs));
  if (!filter) return filter.error();
  // Payers keep using the former file for a while, so it needs all of its entries too.
  for (size_t i = 0; is_doubtful && i < runs.size(); ++i)
    if (runs[i].summary.filtered != 0 && !verify_run(runs[i].summary.range, must_stop) &&
        must_stop())
      return Code::wait_cancelled;
  for (const RunHeader& run : runs) {
    auto inserted = insert_run(*filter, run, must_stop);
    if (!inserted) mark_suspect(directory(), run.summary.range);
    // A filter that is too full is better than one that lacks a run.
    if (!inserted && (has_former || must_stop())) return inserted;
  }
  lock.lock();
  filter_ = std::move(*filter);
  return publish_locked(must_stop);
}

// Chooses among the runs that follow the position `after`.
std::vector<RunHeader> IdStore::choose_inputs(uint64_t after) {
  std::unique_lock lock(changing_);
  std::vector<RunHeader> runs = sound_;
  lock.unlock();
  std::erase_if(runs, [after](const RunHeader& run) { return run.summary.range.after < after; });
  auto chosen = choose_runs_to_merge(runs, UINT64_MAX);
  // The journal is listed only if it can change the choice.
  if (std::ranges::adjacent_find(chosen, std::not_equal_to(), &RunHeader::incarnation) !=
      chosen.end())
    chosen = choose_runs_to_merge(runs, find_oldest_state(journal_directory_));
  return {chosen.begin(), chosen.end()};
}

// Work on the largest runs can take hours, in which new runs would fill the filter and the catalog.
// Returns a `must_stop` for work on `busy` that prevents both. Each nested merge is much smaller
// than the work around it, which bounds the depth. The next compact() reports a failure.
IdStore::MustStop IdStore::compact_meanwhile(std::span<const RunHeader> busy,
                                             const MustStop& must_stop, uint32_t depth) {
  CASBOOK_ASSERT(!busy.empty());
  return [=, this, may_grow = true, may_nest = true]() mutable {
    removed_.close_due(base::monotonic_ns());
    if (may_grow && needs_new_filter()) may_grow = static_cast<bool>(replace_filter(must_stop));
    const std::vector<RunHeader> newer = choose_inputs(busy.back().summary.range.until);
    if (may_nest && !newer.empty() &&
        count_entries(newer) < count_entries(busy) / kInterruptedWorkRatio)
      may_nest = static_cast<bool>(merge(newer, must_stop, depth + 1));
    return must_stop();
  };
}

Result<void> IdStore::merge(std::span<const RunHeader> runs, const MustStop& must_stop,
                            uint32_t depth) {
  uint64_t bytes = 0;
  for (const RunHeader& run : runs) bytes += run.file_bytes();
  if (!history::expect_room_to_merge(directory(), bytes)) {
    removed_.close_all();
    if (auto room = history::expect_room_to_merge(directory(), bytes); !room) return room;
  }
  const auto storage = journal::DirectoryStorage::open(directory());
  if (!storage) return storage.error();
  std::vector<book::RunReader> inputs;
  for (const RunHeader& run : runs) {
    auto input = open_run(run.summary.range);
    if (!input) return input.error();
    if (input->header().summary.salt != run.summary.salt) return {};  // It was replaced.
    inputs.push_back(std::move(*input));
  }
  // The filter has the result's entries already, because it has those of the inputs.
  const uint64_t salt = base::random_word();
  const auto note_result = [&] {
    const std::lock_guard lock(changing_);
    if (std::ranges::all_of(runs, std::bind_front(&Filter::has, &filter_)))
      filter_.reaches[salt] = runs.back().summary.range.until;
  };
  note_result();
  const MustStop pause = compact_meanwhile(runs, must_stop, depth);
  const MergeTarget target{**storage, depth == 0 ? "merge" : "merge" + std::to_string(depth), salt};
  const auto merged = merge_id_runs(inputs, target, [&] {
    const bool is_cancelled = pause();
    note_result();  // The filter may be a new one.
    return is_cancelled;
  });
  if (!merged && merged.error().code == Code::damaged)
    for (const RunHeader& run : runs) mark_suspect(directory(), run.summary.range);
  if (!merged) return merged.error();
  const std::lock_guard lock(changing_);
  for (const RunHeader& run : runs) filter_.reaches.erase(run.summary.salt);
  return publish_locked(must_stop);
}

Result<void> IdStore::check(const MustStop& must_stop) {
  removed_.close_due(base::monotonic_ns());
  if (auto verified = verify_suspects(must_stop); !verified) return verified;
  std::unique_lock lock(changing_);
  if (auto published = publish_locked(must_stop); !published) return published;
  const auto opened = book::FilterFile::open(book_path_, owner_, false);
  if (filter_.file->has_name() && (opened || opened.error().code != Code::foreign_file)) return {};
  lock.unlock();
  return replace_filter(must_stop);
}

bool IdStore::needs_new_filter() {
  const std::lock_guard lock(changing_);
  CASBOOK_ASSERT(filter_.file != nullptr);
  return (filter_.is_damaged || filter_.inserted * kFullFilterBits > filter_.file->bits()) &&
         listed_.size() == sound_.size();
}

Result<bool> IdStore::compact(const MustStop& must_stop) {
  const bool needs_filter = needs_new_filter();
  // A lack of memory for the filter must not hold up the rest.
  const auto replaced = needs_filter ? replace_filter(must_stop) : Result<void>();
  const std::vector<RunHeader> chosen = choose_inputs(0);
  const auto merged = chosen.empty() ? Result<void>() : merge(chosen, must_stop, 0);
  if (merged && !chosen.empty()) return true;
  if (auto verified = verify_inherited(must_stop); !verified || *verified) return verified;
  if (!merged) return merged.error();
  if (!replaced) return replaced.error();
  return needs_filter;
}

// It takes the lock, because the catalog is published a moment before the state is.
std::vector<SpillRange> IdStore::list_gaps(uint64_t spilled) {
  const std::lock_guard lock(changing_);
  return find_gaps(ranges_of(sound_), std::max(spilled, state().reach));
}

}  // namespace casbook::spill
