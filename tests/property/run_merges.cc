// The number of ID runs and of index runs stays logarithmic, whatever sizes arrive in whatever
// order.
#include <bit>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <casbook/book.h>

#include "history/index/indexer.h"
#include "spill/id_merge.h"

namespace casbook::run_merges_test {
namespace {

// Repeats a random pattern, because regular workloads are the ones that defeat a merge policy.
std::vector<uint64_t> draw_sizes() {
  const int bits_max = *rc::gen::resize(100, rc::gen::inRange(1, 40));
  const auto size = rc::gen::mapcat(rc::gen::inRange(0, bits_max), [](int bits) {
    return rc::gen::inRange<uint64_t>(0, uint64_t{2} << bits);
  });
  const auto pattern =
      *rc::gen::nonEmpty(rc::gen::container<std::vector<uint64_t>>(rc::gen::resize(100, size)));
  std::vector<uint64_t> sizes(600);
  for (size_t i = 0; i < sizes.size(); ++i) sizes[i] = pattern[i % pattern.size()];
  return sizes;
}

class IdRunModel {
 public:
  void add(uint64_t entries) {
    runs_.push_back(
        {.incarnation = incarnation_, .entries = entries, .summary = {.range = {end_, end_ + 1}}});
    ++end_;
  }
  void restore() {
    ++incarnation_;
    restored_ = end_;
  }
  // Returns the number of entries that were rewritten.
  uint64_t merge() {
    for (uint64_t rewritten = 0;;) {
      const auto chosen = spill::choose_runs_to_merge(runs_, restored_);
      if (chosen.empty()) return rewritten;
      book::RunHeader merged = chosen.back();
      merged.entries = spill::count_entries(chosen);
      book::SpillRange& range = merged.summary.range;
      range.after = chosen.front().summary.range.after;
      RC_ASSERT_FALSE(range.has(restored_) && range.has(restored_ + 1));
      rewritten += merged.entries;
      const auto first = runs_.begin() + (chosen.data() - runs_.data());
      *first = merged;
      runs_.erase(first + 1, first + std::ssize(chosen));
    }
  }
  size_t count() const { return runs_.size(); }

 private:
  std::vector<book::RunHeader> runs_;
  uint64_t end_ = 0;
  uint64_t incarnation_ = 1;
  uint64_t restored_ = 0;
};

RC_GTEST_PROP(RunMerges, KeepIdRunsFewThroughRestoresAndBacklogs, ()) {
  const auto restore_every = *rc::gen::element<size_t>(1, 3, 50, 1000);
  const auto merge_every = *rc::gen::element<size_t>(1, 1, 256);
  IdRunModel model;
  uint64_t total = 0;
  uint64_t rewritten = 0;
  size_t count = 0;
  for (const uint64_t size : draw_sizes()) {
    model.add(size);
    total += std::max<uint64_t>(size, 512);
    if (++count % restore_every == 0) model.restore();
    if (count % merge_every != 0) continue;
    rewritten += model.merge();
    const uint64_t tiers = std::bit_width(total) / 3 + 1;
    const uint64_t sides_of_last_restore = count < restore_every ? 1 : 2;
    RC_ASSERT(model.count() <= sides_of_last_restore * 7 * tiers);
    RC_ASSERT(rewritten <= 8 * tiers * total);
  }
}

RC_GTEST_PROP(RunMerges, KeepIndexRunsFew, ()) {
  std::vector<history::Range> runs;
  uint64_t end = 0;
  uint64_t rewritten = 0;
  for (const uint64_t size : draw_sizes()) {
    runs.push_back({end + 1, end + 1 + size});
    end = runs.back().last;
    for (auto choice = history::choose_merge(runs); choice.count;
         choice = history::choose_merge(runs)) {
      const auto first = runs.begin() + static_cast<ptrdiff_t>(choice.first);
      first->last = runs[choice.first + choice.count - 1].last;
      rewritten += first->count();
      runs.erase(first + 1, first + static_cast<ptrdiff_t>(choice.count));
    }
    const uint64_t tiers = std::bit_width(end) / 2 + 1;
    RC_ASSERT(runs.size() <= 3 * tiers);
    RC_ASSERT(rewritten <= 4 * tiers * end);
  }
}

}  // namespace
}  // namespace casbook::run_merges_test
