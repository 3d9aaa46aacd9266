#include "spill/id_merge.h"

#include <algorithm>

#include "base/assert.h"
#include "base/probe.h"
#include "book/ids/id_entry.h"
#include "book/spill/filter_file.h"
#include "history/index/indexer.h"
#include "spill/run_writer.h"

namespace casbook::spill {

namespace {

using book::RunHeader;
using book::SpillEntry;

// Lookups on disk are rare, so more runs are worth fewer rewrites.
constexpr size_t kIdMergeWidth = 8;
// Rewriting a smaller run costs no less, because creating and syncing the file takes the time.
constexpr uint64_t kMergeCostMin = 512;
// A run spans at most this part of the window, so that expired IDs do not stay long.
constexpr int64_t kSlicesInWindow = 8;
// Wrong clocks could make every run a slice of its own.
constexpr size_t kSlicedRunsMax = book::kIdRunsMax * 3 / 4;
// Sizes of 64 bits have 22 tiers, so the catalog has room for the merged runs of any book.
static_assert(kIdMergeWidth == 8 && 22 * (kIdMergeWidth - 1) < kSlicedRunsMax);
constexpr uint64_t kMergedBetweenChecks = 1 << 16;

// A book that is rebuilt to a position before an incarnation does not know that incarnation yet,
// and would take a run that reaches into it for another book's.
bool may_merge(const RunHeader& earlier, const RunHeader& later, uint64_t oldest_state) {
  return earlier.summary.range.until >= later.summary.range.after &&
         (earlier.incarnation == later.incarnation || later.summary.range.until <= oldest_state);
}

std::vector<history::MergeCandidate> list_merge_candidates(std::span<const RunHeader> runs,
                                                           const Expiry& expiry,
                                                           uint64_t oldest_state) {
  std::vector<history::MergeCandidate> candidates(runs.size());
  int64_t slice = 0;
  for (size_t i = 0; i < runs.size(); ++i) {
    const int64_t previous_slice = slice;
    if (runs[i].expirable != 0 && runs.size() <= kSlicedRunsMax)
      slice = runs[i].newest_ms / (expiry.window_ms / kSlicesInWindow);
    candidates[i] = {.size = std::max(runs[i].entries, kMergeCostMin),
                     .is_apart = i == 0 || slice != previous_slice ||
                                 !may_merge(runs[i - 1], runs[i], oldest_state)};
    if (base::mutated(base::Mutant::uneven_runs_unmerged)) candidates[i].size = runs[i].entries;
  }
  return candidates;
}

// One input, from the position on that the previous input does not cover.
struct IdMergeInput {
  book::RunCursor cursor;
  uint64_t after;
  uint64_t hash_seed;
  uint64_t hash = 0;

  Result<void> advance() {
    do {
      if (auto advanced = cursor.advance(); !advanced) return advanced;
    } while (!cursor.is_done() && cursor.entry().position() <= after);
    if (!cursor.is_done()) hash = cursor.entry().hash(hash_seed);
    return {};
  }
};

// Raises `forgotten_ms` to the date of an ID that may be dropped.
bool may_drop(const SpillEntry& entry, const Expiry& expiry, int64_t& forgotten_ms) {
  if (entry.position() > expiry.horizon || entry.kind() == SpillEntry::kRefundSumsKind)
    return false;
  if (!entry.is_id()) return true;
  const int64_t date_ms = book::date_of(entry.form(), expiry.date_ms + kFutureToleranceMs);
  if (date_ms >= 0 && date_ms >= expiry.date_ms - expiry.window_ms) return false;
  forgotten_ms = std::max(forgotten_ms, date_ms);
  return true;
}

}  // namespace

std::span<const RunHeader> choose_runs_to_merge(std::span<const RunHeader> runs,
                                                const Expiry& expiry, uint64_t oldest_state) {
  const history::MergeChoice choice =
      history::choose_merge(list_merge_candidates(runs, expiry, oldest_state), kIdMergeWidth);
  const auto merged = runs.subspan(choice.first, choice.count);
  const auto expired = std::ranges::find_if(runs, [&](const RunHeader& run) {
    return run.expirable != 0 && run.summary.range.until <= expiry.horizon;
  });
  // The smaller job comes first, because the disk may lack room for the larger one.
  if (expired == runs.end() || (!merged.empty() && count_entries(merged) < expired->entries))
    return merged;
  return {expired, 1};
}

uint64_t count_entries(std::span<const RunHeader> runs) {
  uint64_t count = 0;
  for (const RunHeader& run : runs) count += run.entries;
  return count;
}

Result<RunHeader> merge_id_runs(std::span<const book::RunReader> inputs, const MergeTarget& target,
                                const Expiry& expiry, const std::function<bool()>& must_stop) {
  CASBOOK_ASSERT(!inputs.empty());
  const uint64_t hash_seed = inputs.front().header().hash_seed;
  const uint64_t after = std::max(inputs.front().range().after, target.within.after);
  book::SpillRange range{after, after};
  std::vector<IdMergeInput> open;
  book::NumberRanges numbers;
  int64_t forgotten_ms = -1;
  for (const book::RunReader& run : inputs) {
    CASBOOK_ASSERT(run.range().has(range.until + 1));
    open.push_back({book::RunCursor(run), range.until, hash_seed});
    if (auto advanced = open.back().advance(); !advanced) return advanced.error();
    if (open.back().cursor.is_done()) open.pop_back();
    range.until = std::min(run.range().until, target.within.until);
    numbers.add(run.header().numbers);
    forgotten_ms = std::max(forgotten_ms, run.header().forgotten_ms);
  }
  const uint64_t incarnation = target.incarnation.value_or(inputs.back().header().incarnation);
  IdRunWriter writer(target.storage, target.purpose,
                     {range, hash_seed, incarnation, target.salt, expiry.horizon});
  for (uint64_t count = 0; !open.empty(); ++count) {
    if (count % kMergedBetweenChecks == 0 && must_stop()) return Code::wait_cancelled;
    const auto least = std::ranges::min_element(open, {}, &IdMergeInput::hash);
    const SpillEntry entry = least->cursor.entry();
    if (entry.position() <= range.until && !may_drop(entry, expiry, forgotten_ms))
      if (auto added = writer.add(entry, least->hash); !added) return added.error();
    if (auto advanced = least->advance(); !advanced) return advanced.error();
    if (least->cursor.is_done()) open.erase(least);
  }
  return writer.finish(numbers, forgotten_ms);
}

}  // namespace casbook::spill
