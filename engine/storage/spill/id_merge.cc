#include "spill/id_merge.h"

#include <algorithm>

#include "base/assert.h"
#include "base/probe.h"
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
// Sizes of 64 bits have 22 tiers, so the catalog has room for the merged runs of any book.
static_assert(kIdMergeWidth == 8 && 22 * (kIdMergeWidth - 1) < book::kIdRunsMax);
constexpr uint64_t kMergedBetweenChecks = 1 << 16;

// A book that is rebuilt to a position before an incarnation does not know that incarnation yet,
// and would take a run that reaches into it for another book's.
bool may_merge(const RunHeader& earlier, const RunHeader& later, uint64_t oldest_state) {
  return earlier.summary.range.until >= later.summary.range.after &&
         (earlier.incarnation == later.incarnation || later.summary.range.until <= oldest_state);
}

std::vector<history::MergeCandidate> list_merge_candidates(std::span<const RunHeader> runs,
                                                           uint64_t oldest_state) {
  std::vector<history::MergeCandidate> candidates(runs.size());
  for (size_t i = 0; i < runs.size(); ++i) {
    candidates[i] = {.size = std::max(runs[i].entries, kMergeCostMin),
                     .is_apart = i == 0 || !may_merge(runs[i - 1], runs[i], oldest_state)};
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

}  // namespace

std::span<const RunHeader> choose_runs_to_merge(std::span<const RunHeader> runs,
                                                uint64_t oldest_state) {
  const history::MergeChoice choice =
      history::choose_merge(list_merge_candidates(runs, oldest_state), kIdMergeWidth);
  return runs.subspan(choice.first, choice.count);
}

uint64_t count_entries(std::span<const RunHeader> runs) {
  uint64_t count = 0;
  for (const RunHeader& run : runs) count += run.entries;
  return count;
}

Result<RunHeader> merge_id_runs(std::span<const book::RunReader> inputs, const MergeTarget& target,
                                const std::function<bool()>& must_stop) {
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
  IdRunWriter writer(target.storage, target.purpose, {range, hash_seed, incarnation, target.salt});
  for (uint64_t count = 0; !open.empty(); ++count) {
    if (count % kMergedBetweenChecks == 0 && must_stop()) return Code::wait_cancelled;
    const auto least = std::ranges::min_element(open, {}, &IdMergeInput::hash);
    const SpillEntry entry = least->cursor.entry();
    if (entry.position() <= range.until)
      if (auto added = writer.add(entry, least->hash); !added) return added.error();
    if (auto advanced = least->advance(); !advanced) return advanced.error();
    if (least->cursor.is_done()) open.erase(least);
  }
  return writer.finish(numbers, forgotten_ms);
}

}  // namespace casbook::spill
