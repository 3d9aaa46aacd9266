// Merges adjacent index runs, so that their number grows with the logarithm of the history.
#include "history/index/indexer.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "base/probe.h"
#include "journal/directory_storage.h"

namespace casbook::history {

namespace {

constexpr size_t kIndexMergeWidth = 4;
constexpr uint64_t kLeavesInMergeRead = 32;

class MergeInput {
 public:
  explicit MergeInput(const RunFile& run) : run_(&run) {}

  // Reads more entries if all have been taken. is_done() is valid after this.
  Result<void> refill() {
    if (at_ < entries_.size() || next_leaf_ >= run_->header().leaf_count) return {};
    const IndexEntry previous = entries_.empty() ? IndexEntry{} : entries_.back();
    if (auto read = run_->read_leaves(next_leaf_, kLeavesInMergeRead, entries_); !read) return read;
    next_leaf_ += kLeavesInMergeRead;
    at_ = 0;
    if (previous < head()) return {};
    return base::error_of(Code::damaged, run_->header().name() + ": the entries are not in order");
  }
  bool is_done() const { return at_ == entries_.size(); }
  const IndexEntry& head() const { return entries_[at_]; }
  IndexEntry take() { return entries_[at_++]; }

 private:
  const RunFile* run_;
  std::vector<IndexEntry> entries_;
  size_t at_ = 0;
  uint64_t next_leaf_ = 0;
};

// Takes entries in order until one input needs a refill. Of two inputs with the same key, the
// earlier one has the earlier records.
void take_merged(std::vector<MergeInput>& inputs, std::vector<IndexEntry>& merged) {
  for (bool goes_on = !inputs.empty(); goes_on;) {
    size_t least = 0;
    IndexKey key = inputs[0].head().key;
    for (size_t i = 1; i < inputs.size(); ++i) {
      // The keys of IDs are random, so a branch would often be mispredicted.
      const IndexKey other = inputs[i].head().key;
      least += (i - least) * size_t{other < key};
      key = std::min(key, other);
    }
    MergeInput& input = inputs[least];
    do {
      merged.push_back(input.take());
      goes_on = !input.is_done();
    } while (goes_on && input.head().key == key);
  }
}

uint32_t find_merge_tier(uint64_t size, size_t width) {
  uint32_t tier = 0;
  for (; size >= width; size /= width) ++tier;
  return tier;
}

}  // namespace

MergeChoice choose_merge(std::span<const MergeCandidate> runs, size_t width) {
  CASBOOK_ASSERT(width >= 2);
  MergeChoice best;
  uint64_t best_size = UINT64_MAX;
  uint32_t tier = 0;
  size_t tier_end = runs.size();
  for (size_t first = runs.size(); first-- > 0;) {
    const uint32_t own_tier = find_merge_tier(runs[first].size, width);
    if (first + 1 == runs.size() || runs[first + 1].is_apart || own_tier > tier) {
      tier = own_tier;
      tier_end = first + 1;
    }
    if (tier_end - first < width) continue;
    uint64_t size = 0;
    for (const MergeCandidate& run : runs.subspan(first, width)) size += run.size;
    if (size > best_size) continue;
    if (base::mutated(base::Mutant::uneven_runs_unmerged) &&
        4 * size < 3 * width *
                       std::ranges::max(runs.subspan(first, width), {}, &MergeCandidate::size).size)
      continue;
    best = {first, width};
    best_size = size;
  }
  return best;
}

MergeChoice choose_merge(std::span<const Range> runs) {
  CASBOOK_ASSERT(std::ranges::is_sorted(runs, {}, &Range::first));
  std::vector<MergeCandidate> candidates(runs.size());
  for (size_t i = 0; i < runs.size(); ++i)
    candidates[i] = {runs[i].count(), i != 0 && runs[i - 1].last + 1 != runs[i].first};
  return choose_merge(candidates, kIndexMergeWidth);
}

Result<void> expect_room_to_merge(const std::string& directory, uint64_t bytes) {
  const auto free_bytes = journal::DirectoryStorage::at(directory).find_free_bytes();
  if (!free_bytes || *free_bytes >= 2 * bytes) return {};
  return base::error_of(Code::no_space, directory + " has too little room for a merge");
}

Result<void> merge_runs(std::span<const RunFile> inputs, RunWriter& writer,
                        const std::function<bool()>& must_stop) {
  std::vector<Dates> chunks;
  std::vector<MergeInput> open;
  uint64_t last_lsn = 0;
  for (const RunFile& run : inputs) {
    CASBOOK_ASSERT(last_lsn < run.records().first);
    last_lsn = run.records().last;
    const auto more = run.read_chunks();
    if (!more) return more.error();
    chunks.insert(chunks.end(), more->begin(), more->end());
    open.emplace_back(run);
  }
  std::vector<IndexEntry> merged;
  while (!open.empty()) {
    if (must_stop()) return Code::wait_cancelled;
    for (MergeInput& input : open)
      if (auto filled = input.refill(); !filled) return filled;
    std::erase_if(open, [](const MergeInput& input) { return input.is_done(); });
    merged.clear();
    take_merged(open, merged);
    if (auto added = writer.add(merged); !added) return added;
  }
  return writer.finish(chunks);
}

}  // namespace casbook::history
