#include "history/index/run_merge.h"

#include <algorithm>

#include "base/error.h"

namespace casbook::past {

namespace {

constexpr size_t kMergeInputsMax = 16;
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

// Takes entries in order until one input needs a refill.
void take_merged(std::vector<MergeInput>& inputs, std::vector<IndexEntry>& merged) {
  const auto has_smaller_head = [](const MergeInput& a, const MergeInput& b) {
    return a.head() < b.head();
  };
  for (bool goes_on = !inputs.empty(); goes_on;) {
    MergeInput& least = *std::min_element(inputs.begin(), inputs.end(), has_smaller_head);
    merged.push_back(least.take());
    goes_on = !least.is_done();
  }
}

}  // namespace

MergeChoice choose_merge(std::span<const Range> runs, const MergePolicy& policy) {
  MergeChoice best;
  uint64_t best_records = kMergedRecordsMax + 1;
  for (size_t first = 0; first < runs.size(); ++first) {
    const size_t end = std::min(runs.size(), first + kMergeInputsMax);
    uint64_t records = runs[first].count();
    uint64_t largest = records;
    for (size_t last = first + 1; last < end && runs[last - 1].last + 1 == runs[last].first;
         ++last) {
      records += runs[last].count();
      largest = std::max(largest, runs[last].count());
      const size_t count = last - first + 1;
      if (count < policy.inputs_min || records < policy.growth_min * largest) continue;
      if (records < best_records) best = {first, count};
      best_records = std::min(best_records, records);
    }
  }
  return best;
}

Result<void> merge_runs(std::span<const RunFile> inputs, RunWriter& writer,
                        const std::function<bool()>& must_stop) {
  std::vector<Dates> chunks;
  std::vector<MergeInput> open;
  for (const RunFile& run : inputs) {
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

}  // namespace casbook::past
