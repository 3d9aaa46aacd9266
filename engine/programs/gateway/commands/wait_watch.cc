#include "gateway/commands/wait_watch.h"

#include "lease/table.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kWatchPeriodMs = 20;
// No commit announces that a holder has died, or that a process has left the engine's own line.
constexpr uint64_t kProcessLookMs = 100;
// A follower does not see the processes that wait on the leader.
constexpr uint64_t kWaiterSleepMsMax = 2000;

// Returns a number that changes with each commit to the lease or to one of its shares.
uint64_t stamp_lease(const BookFile& file, const std::string& name) {
  const lease::Table table(file.core().store);
  const lease::Key key = table.key_of(name);
  lease::Slot slot;
  const bool is_shared = table.find(key, nullptr, slot) && slot.is_shared();
  uint64_t stamp = slot.version();
  const auto include = [&](const lease::Slot& seat) { stamp = std::max(stamp, seat.version()); };
  if (is_shared) table.for_each_holder(key, nullptr, include);
  return stamp;
}

// Returns how long the lease stays taken unless a commit changes it.
uint64_t estimate_hold_ms(const BookFile& file, const std::string& name) {
  std::optional<uint64_t> shortest_ms;
  for (const LeaseInfo& holder : file.book().lease_holders(name)) {
    if (holder.remaining.count() <= 0) continue;
    auto ms = static_cast<uint64_t>(holder.remaining / std::chrono::milliseconds(1));
    if (!holder.detached || holder.waiters != 0) ms = std::min(ms, kProcessLookMs);
    shortest_ms = std::min(ms, shortest_ms.value_or(kWaiterSleepMsMax));
  }
  return shortest_ms.value_or(0);
}

}  // namespace

Wait::Alarm plan_alarm(const Service& service, const std::string& lease, Awaited awaited) {
  const BookFile* const file = service.file();
  if (!file || awaited == Awaited::payment) return {};
  const uint64_t stamp = stamp_lease(*file, lease);
  const uint64_t sleep_ms =
      awaited == Awaited::release ? estimate_hold_ms(*file, lease) : kWaiterSleepMsMax;
  return {.time_ms = service.loop.now_ms() + sleep_ms, .lease_stamp = stamp};
}

void WaitWatch::advance() {
  if (scan_ && scan_->is_done) finish_scan();
  if (service_.loop.now_ms() < due_ms()) return;
  look_ms_ = service_.loop.now_ms() + kWatchPeriodMs;
  const Circumstances present = read_circumstances();
  const bool has_changed = std::exchange(circumstances_, present) != present || !service_.file();
  service_.lines.for_each_first([&](Wait& wait) {
    if (!has_changed && !is_due(wait)) return;
    wait.alarm = {};
    if (wait.client.is_asleep) wait.client.wake();
  });
  if (!scan_ && service_.file()) start_scan();
}

WaitWatch::Circumstances WaitWatch::read_circumstances() const {
  const BookFile* const file = service_.file();
  if (!file) return {};
  return {service_.file_number, file->slots().version(), file->leads(),
          file->core().has_diverged()};
}

bool WaitWatch::is_due(const Wait& wait) const {
  const Wait::Alarm& alarm = wait.alarm;
  if (service_.loop.now_ms() >= alarm.time_ms) return true;
  if (alarm.subscription) return alarm.subscription->user != wait.client.user;
  return alarm.lease_stamp != stamp_lease(*service_.file(), wait.lease);
}

void WaitWatch::start_scan() {
  CASBOOK_ASSERT(!scan_ && subscribers_.empty() && filters_.empty());
  const Position end = find_settled_end(service_.file()->core().store);
  Position after = end;
  service_.lines.for_each_first([&](const Wait& wait) {
    const Position followed = wait.client.followed_to.value_or(end);
    if (!wait.alarm.subscription || followed.lsn() >= end.lsn()) return;
    if (followed.lsn() < after.lsn()) after = followed;
    subscribers_.emplace_back(wait.client.wait);
    filters_.push_back(wait.alarm.subscription);
  });
  if (filters_.empty()) return;
  scan_end_lsn_ = end.lsn();
  const auto match = [core = service_.file()->share_core(), filters = filters_, after, end] {
    return match_in_ring(*core, filters, after, end.lsn());
  };
  scan_ = std::make_shared<Job>(Job{{}, match});
  service_.ring_jobs.add(scan_);
}

void WaitWatch::finish_scan() {
  const auto matches = std::any_cast<FilterMatches>(std::exchange(scan_, {})->result);
  for (size_t i = 0; i < subscribers_.size(); ++i) {
    // Each attempt replaces the filter, so the same filter means that the request has slept since.
    const auto wait = subscribers_[i].lock();
    if (!wait || wait->alarm.subscription != filters_[i]) continue;
    Client& client = wait->client;
    if (matches.may_match[i] || client.user != filters_[i]->user) {
      wait->alarm = {};
      client.wake();
    } else if (client.followed_to < matches.last) {
      client.followed_to = matches.last;
    }
  }
  subscribers_.clear();
  filters_.clear();
  if (matches.last.lsn() < scan_end_lsn_) look_ms_ = 0;
}

}  // namespace casbook::gateway
