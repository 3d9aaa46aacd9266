// What a payer or a reader sees of the runs on disk. Nothing here writes to the book or waits for
// another process, except that pages come from the daemon if the files cannot be read.
//
// The caller must have read the table BEFORE it calls any of these. What the table lacked then was
// evicted under a kSpilled that the call sees, and is in the runs.
#pragma once

#include <functional>

#include "book/layout.h"
#include "book/spill/filter_file.h"
#include "book/spill/run_reader.h"

namespace casbook::book {

// What is looked for. Without a form it is a cell of the table of holds.
struct SpillKey {
  uint64_t hash = 0;
  const IdForm* form = nullptr;
  int64_t gone_ms = 0;  // the greatest GONE of the buckets that were read for the ID
};

// A session's copy of what rules out nearly all new IDs. One thread.
class SpillView {
 public:
  SpillView(const commit::Store& store, const Tables& tables);

  // Returns kSpilled as of the last refresh().
  uint64_t spilled() const { return spilled_; }
  uint64_t load_spilled() const { return spilled_word_.load_relaxed(); }
  void refresh() {
    if (load_spilled() != spilled_ || spilled_ > head_.covered) [[unlikely]]
      refresh_slow();
  }
  // Returns false if the key may be on disk, and also if refresh() is due.
  bool rules_out(const SpillKey& key) const {
    const uint64_t spilled = load_spilled();
    return spilled == 0 || (spilled == spilled_ && rules_out_slow(key));
  }
  void prefetch(uint64_t hash) const {
    if (head_.inserted != 0) filter_->prefetch(hash);
  }

 private:
  void refresh_slow();
  bool rules_out_slow(const SpillKey& key) const;

  const commit::Store& store_;
  const base::AtomicU64& spilled_word_;
  uint64_t spilled_ = 0;
  std::shared_ptr<const FilterFile> filter_;
  CatalogHead head_;
};

struct SpillSearch {
  // Empty if nothing was found, else the words of a SpillEntry.
  std::vector<uint64_t> entry;
  // An ID that is dated up to this may have been lost before the book's conversion.
  int64_t forgotten_ms = -1;
};
// Finds the newest entry with the key's hash that `is_wanted`. A payment wins over a later refusal
// of its ID from before the conversion. Errors: spill_unreadable().
Result<SpillSearch> find_spilled(const commit::Store& store, const SpillKey& key,
                                 const std::function<bool(const SpillEntry&)>& is_wanted);

// Visits every spilled entry after the position `after`, in no particular order. Returns
// SpillSearch::forgotten_ms. Errors: spill_unreadable().
Result<int64_t> visit_spilled(const commit::Store& store, uint64_t after,
                              const std::function<void(const SpillEntry&)>& visit,
                              std::optional<HashRange> hashes = {});

// Returns what this host has published, or an empty head.
CatalogHead read_spill_figures(const commit::Store& store);

// The refusal of a request whose answer may be in a run that cannot be read.
Error spill_unreadable();

// An ID whose payment is crossing to another group is neither.
bool is_paid_id(const SpillEntry& entry);
bool is_refused_id(const SpillEntry& entry);

}  // namespace casbook::book
