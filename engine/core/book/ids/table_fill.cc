#include "book/ids/table_fill.h"

#include <algorithm>
#include <utility>

#include "book/ids/id_entry.h"
#include "book/spill/spill_state.h"

namespace casbook::book {

// The reads are unsynchronised, so an ID that changes meanwhile may or may not be counted.
double estimate_id_share(const commit::Store& store, SampledBuckets sample) {
  const Tables tables(store);
  const commit::IdBucket& shape = tables.id_bucket();
  const uint64_t spilled = read_spill_state(store, tables).spilled;
  const uint64_t sampled = std::min(std::to_underlying(sample), tables.payment_buckets());
  uint64_t unspilled = 0;
  // The sample covers the whole table, because consecutive numbers fill neighbouring buckets.
  for (uint64_t index = 0; index < sampled; ++index) {
    commit::Cell& bucket = store.cell(tables.payments(index * tables.payment_buckets() / sampled));
    const uint64_t prints = bucket.word(kSummary).lo.load_relaxed();
    for (uint32_t entry = 0; entry < shape.entries; ++entry)
      unspilled += shape.print_at(prints, entry) != 0 &&
                   bucket.word(word_of(entry, kIdAnswer)).hi.load_relaxed() > spilled;
  }
  return static_cast<double>(unspilled) * static_cast<double>(tables.payment_buckets()) /
         static_cast<double>(sampled * store.mapping().geometry().payments);
}

}  // namespace casbook::book
