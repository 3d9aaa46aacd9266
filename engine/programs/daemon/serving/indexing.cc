#include "daemon/serving/indexing.h"

#include "base/clock.h"
#include "daemon/runtime/troubles.h"
#include "history/archive.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kIndexRestNs = 1'000'000'000;
constexpr int64_t kIndexRetryNs = 60'000'000'000;

}  // namespace

Indexing::Indexing(std::shared_ptr<past::Catalog> catalog, std::string journal_directory)
    : catalog_(std::move(catalog)), directory_(std::move(journal_directory)) {
  options_.new_records_min /= base::tuning.file_size_divisor;
  options_.must_stop = [this] { return job_.must_stop(); };
}

Indexing::~Indexing() {
  job_.stop();
  clear_trouble("index_failed");
}

void Indexing::begin_if_due() {
  if (job_.is_running()) return;
  const uint64_t durable_lsn = log::durable_position(core_->store).lsn();
  if (durable_lsn < options_.new_records_min) return;
  // Relaxed: a stale value only delays the update.
  const uint64_t checkpoint_ms = core_->mapping->journal().checkpoint_ms.load_relaxed();
  const bool has_work = has_failed_ || durable_lsn >= handled_lsn_ + options_.new_records_min;
  const bool has_rested = base::monotonic_ns() >= rest_until_ns_;
  if (checkpoint_ms == checkpoint_ms_ && !(has_work && has_rested)) return;
  job_.begin([this, durable_lsn, checkpoint_ms] {
    handled_lsn_ = durable_lsn;
    checkpoint_ms_ = checkpoint_ms;
    update();
  });
}

void Indexing::update() {
  Result<void> done;
  if (past::is_archive_active(directory_)) {
    const auto handled = past::update_index(catalog_, options_);
    if (handled)
      handled_lsn_ = *handled;
    else
      done = handled.error();
  }
  has_failed_ = !done && done.error().code != Code::wait_cancelled;
  rest_until_ns_ = base::monotonic_ns() + (has_failed_ ? kIndexRetryNs : kIndexRestNs);
  if (!has_failed_) {
    clear_trouble("index_failed");
    return;
  }
  raise_trouble({.name = "index_failed",
                 .severity = Severity::warn,
                 .text = done.error().message() +
                         ". Searches of the history are slower until the index is complete. The "
                         "daemon retries every minute and after each checkpoint"});
}

}  // namespace casbook::daemon
