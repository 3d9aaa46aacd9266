#include "book/ids/window_fill.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/window.h"
#include "book/ids/payment_ids.h"
#include "book/spill/spill_state.h"

namespace casbook::book {

namespace {

constexpr uint64_t kSampledBuckets = 8192;
constexpr uint64_t kQuickBuckets = 256;
constexpr size_t kRecentIds = 1000;  // the sample for the rate of payments
constexpr size_t kRecentIdsMin = 20;

struct SampledId {
  int64_t time_ms;
  uint64_t weight;
};

uint64_t weight_of(const std::vector<SampledId>& ids) {
  uint64_t sum = 0;
  for (const SampledId& id : ids) sum += id.weight;
  return sum;
}

// The reads are unsynchronised, so an ID that changes meanwhile may or may not be counted.
void add_ids_of(commit::Cell& bucket, const commit::IdBucket& shape, uint64_t horizon,
                std::vector<SampledId>& found) {
  const uint64_t summary = bucket.word(kSummary).lo.load_relaxed();
  for (uint32_t i = 0; i < shape.entries; ++i) {
    const uint64_t print = shape.print_at(summary, i);
    if (print == 0 || print == shape.print_mask()) continue;
    const commit::Word& word = bucket.word(kEntries + i * kIdEntryWords + kIdAnswer);
    const uint64_t answer = word.lo.load_relaxed();
    const bool is_long = answer & 7;
    if (word.hi.load_relaxed() > horizon)
      found.push_back({answer_time(answer), is_long ? kLongIdWeight : 1});
  }
}

// Returns the weight that the newest IDs added per millisecond, or 0 if there are too few.
double recent_weight_per_ms(std::vector<SampledId> ids) {
  if (ids.size() < kRecentIdsMin) return 0;
  const size_t recent = std::min(kRecentIds, ids.size());
  std::nth_element(ids.begin(), ids.begin() + static_cast<ptrdiff_t>(recent - 1), ids.end(),
                   [](const SampledId& a, const SampledId& b) { return a.time_ms > b.time_ms; });
  const int64_t span_ms = base::wall_clock_ms() - ids[recent - 1].time_ms;
  ids.resize(recent);
  return static_cast<double>(weight_of(ids)) / static_cast<double>(std::max<int64_t>(span_ms, 1));
}

// Rounds an estimate down to a readable duration, such as "37h" for "134217728ms".
std::chrono::milliseconds rounded(double ms) {
  int64_t unit_ms = 1;
  for (const int64_t larger_ms : {1000, 60'000, 3'600'000})
    if (ms >= 10 * static_cast<double>(larger_ms)) unit_ms = larger_ms;
  return std::chrono::milliseconds(static_cast<int64_t>(ms) / unit_ms * unit_ms);
}

// Finds ids that may not be evicted. Returns the share of the window that one of them stands for.
double sample_ids(const commit::Store& store, uint64_t buckets_max, std::vector<SampledId>& found) {
  const Tables tables(store);
  const uint64_t horizon =
      std::max(Age(store, tables).peek_expiry_horizon(), read_spill_state(store, tables).spilled);
  const uint64_t buckets = std::min(buckets_max, tables.payment_buckets());
  // The sample covers the whole table, because consecutive numbers fill neighbouring buckets.
  for (uint64_t b = 0; b < buckets; ++b)
    add_ids_of(store.cell(tables.payments(b * tables.payment_buckets() / buckets)),
               tables.id_bucket(), horizon, found);
  return static_cast<double>(tables.payment_buckets()) /
         static_cast<double>(buckets * store.mapping().geometry().payments);
}

}  // namespace

double estimate_window_share(const commit::Store& store) {
  std::vector<SampledId> found;
  const double share_of_one = sample_ids(store, kQuickBuckets, found);
  return share_of_one * static_cast<double>(weight_of(found));
}

WindowFill estimate_window_fill(const commit::Store& store) {
  std::vector<SampledId> found;
  const double share_of_one = sample_ids(store, kSampledBuckets, found);
  const arena::Geometry& geometry = store.mapping().geometry();
  WindowFill fill{.share = share_of_one * static_cast<double>(weight_of(found))};
  // A book that spills, or whose window leaves it no other choice, does not get full.
  const Tables tables(store);
  const bool has_long_window =
      std::chrono::milliseconds(geometry.window_ms) > base::kShortWindowMax;
  if (read_spill_state(store, tables).begun != 0 || (has_long_window && can_spill(store, tables)))
    return fill;
  const double per_ms = share_of_one * recent_weight_per_ms(std::move(found));
  if (per_ms * static_cast<double>(geometry.window_ms) > 1)
    fill.full_in = rounded(std::max(1 - fill.share, 0.0) / per_ms);
  return fill;
}

}  // namespace casbook::book
