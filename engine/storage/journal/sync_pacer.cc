#include "journal/sync_pacer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace casbook::journal {

namespace {

constexpr int64_t kSyncSpacingNs = 500'000;
constexpr int64_t kMeasuringNs = 30'000'000;
constexpr uint32_t kMeasuringDoublingsMax = 5;
constexpr int64_t kPacingNsMax = 500'000'000;
constexpr int64_t kSuccessfulTrialNs = 60'000'000;
// Longer times between two syncs are not measured, because they would understate the callers' rate.
constexpr int64_t kIdleSpacingNs = 4'000'000;
// Fewer blocking callers than this cannot keep up a rate at which pacing begins.
constexpr int64_t kPacedRecordsMin = 4;
// A measured rate is uncertain, so the paced one may be lower by one part in this many.
constexpr int64_t kRateTolerance = 16;
// A sender that was preempted catches up within these few syncs.
constexpr int64_t kPacedLagNsMax = 2'000'000;
constexpr uint32_t kLateSyncsMax = 2;

}  // namespace

void SyncPacer::note_sync(int64_t now_ns, uint64_t records, bool overlaps_previous) {
  CASBOOK_ASSERT(records != 0 && records <= UINT32_MAX);
  // The threads of a node read the clock before they take its mutex.
  const int64_t elapsed_ns = std::max<int64_t>(now_ns - std::exchange(last_ns_, now_ns), 0);
  if (record_ns_ == 0)
    measure(elapsed_ns, static_cast<int64_t>(records), records > 1 || overlaps_previous);
  else
    watch_rate(elapsed_ns, static_cast<int64_t>(records));
  due_ns_ = record_ns_ == 0 ? 0 : now_ns + kSyncSpacingNs;
}

void SyncPacer::measure(int64_t elapsed_ns, int64_t records, bool is_shared) {
  if (elapsed_ns > kIdleSpacingNs) return;
  phase_.ns += elapsed_ns;
  phase_.records += records;
  ++phase_.syncs;
  phase_.shared_syncs += is_shared;
  if (phase_.ns < kMeasuringNs << failed_trials_) return;
  const Phase measured = std::exchange(phase_, {});
  const int64_t paced_syncs = measured.ns / kSyncSpacingNs;
  const bool saves_syncs = 4 * measured.syncs > 5 * paced_syncs;
  // The daemon's own commits share a few syncs even with a lone caller.
  const bool are_shared = 8 * measured.shared_syncs > measured.syncs;
  if (saves_syncs && are_shared && measured.records >= kPacedRecordsMin * paced_syncs)
    record_ns_ = (measured.ns + measured.ns / kRateTolerance) / measured.records;
}

void SyncPacer::watch_rate(int64_t elapsed_ns, int64_t records) {
  phase_.ns += elapsed_ns;
  phase_.lag_ns = std::max<int64_t>(phase_.lag_ns + elapsed_ns - records * record_ns_, 0);
  phase_.late_syncs = phase_.lag_ns > kPacedLagNsMax ? phase_.late_syncs + 1 : 0;
  if (phase_.late_syncs <= kLateSyncsMax && phase_.ns < kPacingNsMax) return;
  const bool has_failed = phase_.ns < kSuccessfulTrialNs;
  failed_trials_ = has_failed ? std::min(failed_trials_ + 1, kMeasuringDoublingsMax) : 0;
  phase_ = {};
  record_ns_ = 0;
}

}  // namespace casbook::journal
