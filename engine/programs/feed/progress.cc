#include "feed/progress.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::feed {

uint64_t last_sendable_lsn(const api::Core& core) {
  const uint64_t last = log::log_end(core.store) - 1;
  if (api::best_level(core) == Level::memory) return last;
  return std::min(last, log::durable_position(core.store).lsn());
}

void Progress::watch(std::shared_ptr<const api::Core> core) {
  const std::lock_guard lock(mutex_);
  core_ = std::move(core);
  page_mark_.reset();
  if (!core_) return;
  awaited_ = take_mark();
  page_mark_.emplace(*core_->mapping, target_);
  if (target_lsn_) page_mark_->move_to(*target_lsn_);
}

void Progress::note_target(Position position) {
  const std::lock_guard lock(mutex_);
  CASBOOK_ASSERT(core_ != nullptr);
  target_lsn_ = position.lsn();
  if (page_mark_) page_mark_->move_to(position.lsn());
  if (position.lsn() < awaited_.lsn) return;
  const Mark next = take_mark();
  reached_ns_ = position.lsn() < next.lsn ? awaited_.time_ns : next.time_ns;
  awaited_ = next;
}

bool Progress::set_standby(bool is_standby) {
  const std::lock_guard lock(mutex_);
  return std::exchange(is_standby_, is_standby) != is_standby;
}

void Progress::count_error() {
  const std::lock_guard lock(mutex_);
  ++error_count_;
}

Progress::Report Progress::report() const {
  const std::lock_guard lock(mutex_);
  Report report{.lag_ns = base::monotonic_ns() - reached_ns_,
                .lag_records = {},
                .is_standby = is_standby_,
                .error_count = error_count_};
  if (core_ && target_lsn_)
    report.lag_records = std::max(last_sendable_lsn(*core_), *target_lsn_) - *target_lsn_;
  return report;
}

Progress::Mark Progress::take_mark() const {
  const int64_t now_ns = base::monotonic_ns();  // read first, so that the lag is never understated
  return {.lsn = last_sendable_lsn(*core_), .time_ns = now_ns};
}

}  // namespace casbook::feed
