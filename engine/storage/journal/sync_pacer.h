// Decides whether the journal leaves time between its syncs, so that more records share each one.
//
// At a steady load, a sync for every few records wastes the processor and the disk. A pause saves
// both, and adds a quarter of a millisecond on average. But callers that wait for one answer before
// they send the next request are only slowed by it, and their records look the same. So the pacer
// measures the rate of records without pauses, and pauses only for as long as that rate holds.
//
//   measuring --syncs are frequent, and shared--> pacing
//   pacing --the rate has fallen, or half a second has passed--> measuring
//
// A lone caller shares no sync, and is never paced. A trial costs other blocking callers about 3
// ms. Each one that fails doubles the next measurement, up to a second. One thread at a time.
#pragma once

#include <cstdint>

namespace casbook::journal {

class SyncPacer {
 public:
  // Notes that a sync of this many records has begun, perhaps before the previous one has ended.
  // Precondition: there is at least one record.
  void note_sync(int64_t now_ns, uint64_t records, bool overlaps_previous = false);
  // Returns the earliest time for the next sync, which may have passed.
  int64_t due_ns() const { return due_ns_; }
  // Returns whether so many records are waiting that their sync should ignore due_ns().
  static constexpr bool is_worth_a_sync(uint64_t records) { return records >= kRecordsWorthASync; }

 private:
  static constexpr uint64_t kRecordsWorthASync = 512;

  struct Phase {
    int64_t ns = 0;
    int64_t syncs = 0;
    int64_t records = 0;
    int64_t shared_syncs = 0;  // with several records, or beside another sync
    // While pacing: how far the records are behind the measured rate, and for how many syncs in a
    // row that has been too far.
    int64_t lag_ns = 0;
    uint32_t late_syncs = 0;
  };

  void measure(int64_t elapsed_ns, int64_t records, bool is_shared);
  void watch_rate(int64_t elapsed_ns, int64_t records);

  Phase phase_;
  int64_t record_ns_ = 0;  // the time for which one record makes up, or 0 while measuring
  uint32_t failed_trials_ = 0;
  int64_t last_ns_ = 0;
  int64_t due_ns_ = 0;
};

}  // namespace casbook::journal
