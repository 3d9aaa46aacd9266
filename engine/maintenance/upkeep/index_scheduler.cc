#include "maintenance/upkeep/index_scheduler.h"

#include "base/clock.h"
#include "history/archive.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kIndexRestNs = 1'000'000'000;
constexpr int64_t kIndexRetryNs = 60'000'000'000;
constexpr uint64_t kRecordsWithoutRest = 1 << 18;
// A merge of smaller runs keeps new records waiting for about a second.
constexpr uint64_t kLargeRunRecords = 1 << 20;

// Reports a failure, and returns until when that work rests.
int64_t report_index_work(const Result<void>& done, const char* subject) {
  if (done || done.error().code == Code::wait_cancelled) {
    clear_trouble("index_failed", subject);
    return base::monotonic_ns() + kIndexRestNs;
  }
  raise_trouble({.name = "index_failed",
                 .subject = subject,
                 .severity = Severity::warn,
                 .text = done.error().message() +
                         ". Searches of the history are slower until the index is complete. The "
                         "daemon retries every minute and after each checkpoint"});
  return base::monotonic_ns() + kIndexRetryNs;
}

}  // namespace

IndexScheduler::IndexScheduler(std::shared_ptr<history::Catalog> catalog,
                               std::string journal_directory, history::JournalPass& pass)
    : catalog_(std::move(catalog)), directory_(std::move(journal_directory)) {
  options_.new_records_min /= base::tuning.file_size_divisor;
  options_.must_stop = [this] { return job_.must_stop(); };
  options_.large_records_min = kLargeRunRecords / base::tuning.file_size_divisor;
  options_.pass = &pass;
  options_.note_progress = [this](uint64_t lsn) {
    // An update that indexes old records may take hours, and slower payments would not shorten it.
    indexed_lsn_.store_relaxed(lsn < indexed_lsn_.load_relaxed() ? UINT64_MAX : lsn);
    change_count_.store_relaxed(change_count_.load_relaxed() + 1);
  };
  indexed_lsn_.store_relaxed(UINT64_MAX);
}

IndexScheduler::~IndexScheduler() {
  job_.stop();
  merger_.stop();
  clear_trouble("index_failed");
  clear_trouble("index_failed", "merge");
}

uint64_t IndexScheduler::count_lag() const {
  const uint64_t durable_lsn = log::durable_position(core_->store).lsn();
  return durable_lsn - std::min(durable_lsn, indexed_lsn_.load_relaxed());
}

void IndexScheduler::begin_merging_if_due(uint64_t durable_lsn) {
  if (durable_lsn < options_.large_records_min || merger_.is_running()) return;
  const uint64_t change_count = change_count_.load_relaxed();
  if (change_count == merged_change_count_ || base::monotonic_ns() < merge_rest_until_ns_) return;
  merger_.begin([this, change_count] {
    const auto merged = history::merge_large_runs(catalog_, options_);
    if (merged) merged_change_count_ = change_count;
    merge_rest_until_ns_ = report_index_work(merged, "merge");
  });
}

void IndexScheduler::begin_if_due() {
  const uint64_t durable_lsn = log::durable_position(core_->store).lsn();
  begin_merging_if_due(durable_lsn);
  if (job_.is_running() || durable_lsn < options_.new_records_min) return;
  // Relaxed: a stale value only delays the update.
  const uint64_t checkpoint_ms = core_->mapping->journal().checkpoint_ms.load_relaxed();
  const bool has_work = has_failed_ || durable_lsn >= handled_lsn_ + options_.new_records_min;
  const bool has_rested =
      base::monotonic_ns() >= rest_until_ns_ || count_lag() >= kRecordsWithoutRest;
  if (checkpoint_ms == checkpoint_ms_ && !(has_work && has_rested)) return;
  job_.begin([this, durable_lsn, checkpoint_ms] {
    handled_lsn_ = durable_lsn;
    checkpoint_ms_ = checkpoint_ms;
    update();
  });
}

void IndexScheduler::update() {
  Result<void> done;
  uint64_t indexed_lsn = UINT64_MAX;
  // If the archive has been moved away, the next checkpoint creates it again.
  if (history::has_archive(directory_)) {
    indexed_lsn_.store_relaxed(std::min(indexed_lsn_.load_relaxed(), handled_lsn_));
    const auto handled = history::update_index(catalog_, options_);
    if (handled)
      indexed_lsn = handled_lsn_ = *handled;
    else
      done = handled.error();
    change_count_.store_relaxed(change_count_.load_relaxed() + 1);
  }
  indexed_lsn_.store_relaxed(indexed_lsn);
  has_failed_ = !done && done.error().code != Code::wait_cancelled;
  rest_until_ns_ = report_index_work(done, "");
}

}  // namespace casbook::daemon
