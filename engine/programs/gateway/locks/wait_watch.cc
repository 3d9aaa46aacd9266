#include "gateway/locks/wait_watch.h"

#include "lease/table.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kWatchPeriodMs = 20;
// With many awaited leases, it looks less often, so that its work in a second stays the same.
constexpr uint64_t kLeaseChecksPerMs = 10;
constexpr uint64_t kWaiterSleepMsMax = 2000;

// Returns a number that changes with each commit to the lease.
uint64_t stamp_lease(const BookFile& file, const std::string& name) {
  const lease::Table table(file.core().store);
  lease::Slot slot;
  table.find(table.key_of(name), nullptr, slot);
  return slot.version();
}

}  // namespace

Wait::Alarm plan_alarm(const Service& service, const std::string& lease, Awaited awaited) {
  const BookFile* const file = service.file();
  if (!file || awaited == Awaited::payment) return {};
  return {.time_ms = service.loop.now_ms() + kWaiterSleepMsMax,
          .lease_stamp = stamp_lease(*file, lease)};
}

void WaitWatch::advance() {
  if (service_.subscriptions.finish_scan()) poll_ms_ = 0;
  const uint64_t now_ms = service_.loop.now_ms();
  if (now_ms < due_ms()) return;
  poll_ms_ = now_ms + kWatchPeriodMs;
  const WatchedState present = read_watched_state();
  const bool has_changed = std::exchange(watched_, present) != present || !service_.file();
  if (has_changed || now_ms >= lease_poll_ms_) check_leases(has_changed);
  if (has_changed)
    service_.subscriptions.wake_all();
  else
    service_.subscriptions.start_scan(service_.file()->share_core());
}

uint64_t WaitWatch::due_ms() const {
  return service_.lines.is_empty() && service_.subscriptions.is_empty() ? UINT64_MAX : poll_ms_;
}

void WaitWatch::check_leases(bool wakes_all) {
  lease_poll_ms_ = service_.loop.now_ms() + service_.lines.count_lines() / kLeaseChecksPerMs;
  service_.lines.for_each_first([&](Wait& wait) {
    if (!wakes_all && !is_due(wait)) return;
    wait.alarm = {};
    if (wait.client.is_asleep) wait.client.wake();
  });
}

WaitWatch::WatchedState WaitWatch::read_watched_state() const {
  const BookFile* const file = service_.file();
  if (!file) return {};
  return {service_.file_number, file->slots().version(), file->leads(), file->core().has_diverged(),
          file->book().staleness().has_value()};
}

bool WaitWatch::is_due(const Wait& wait) const {
  const Wait::Alarm& alarm = wait.alarm;
  if (service_.loop.now_ms() >= alarm.time_ms) return true;
  return alarm.lease_stamp != stamp_lease(*service_.file(), wait.lease);
}

}  // namespace casbook::gateway
