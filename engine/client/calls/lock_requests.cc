// How a RequestQueue acquires and releases a lock, by a request of its own for each lease.
#include <set>

#include "base/clock.h"
#include "client/calls/lease_group.h"
#include "client/calls/request_queue.h"

namespace casbook::client {

namespace {

constexpr int64_t kLockRetryPauseNs = 50 * base::kNsPerMs;

bool has_lease_ended(const HeldLease& lease) { return has_ended(lease.state()); }

}  // namespace

// Ends the request, or starts the acquisition of the first name that it lacks. That step has no
// deadline of its own, because it ends with its lock.
void RequestQueue::continue_lock(const RequestPtr& lock, int64_t now_ns) {
  const auto& asked = std::get<AcquireLock>(lock->asked);
  std::vector<HeldLease>& members = lock->members_;
  // Waiting for a lost name while holding a later one could deadlock, so it begins again.
  if (std::ranges::any_of(members, has_lease_ended)) release_members(*lock, now_ns);
  std::set<std::string> missing(asked.names.begin(), asked.names.end());
  for (const HeldLease& member : members) missing.erase(member.fence().lease);
  for (const Fence& fence : asked.held) {
    if (missing.erase(fence.lease) == 0) continue;
    const Result<HeldLease> entry = leases_.reenter_lock(fence);
    if (!entry) {
      release_members(*lock, now_ns);
      return end(lock, {entry.error(), Resolution::declined});
    }
    members.push_back(*entry);
  }
  if (missing.empty())
    return end(lock, {AnyAnswer(join_leases(std::exchange(members, {}))), Resolution::paid});

  const std::chrono::nanoseconds left(std::max<int64_t>(lock->wait_until_ns - now_ns, 0));
  const AcquireLease claim{.name = *missing.begin(),
                           .ttl = asked.ttl,
                           .wait = std::chrono::ceil<std::chrono::milliseconds>(left),
                           .value = asked.value};
  const auto step = std::make_shared<Request>(claim, kLeaseTtlMax, now_ns);
  step->lock_ = lock;
  step->blocked_thread = lock->blocked_thread;
  lock->step_ = step;
  admit(step, now_ns);
}

// The steps continue if the caller gives up.
void RequestQueue::start_lock_release(const RequestPtr& release, std::span<const HeldLease> members,
                                      int64_t now_ns) {
  for (const HeldLease& member : members) {
    const RequestPtr step = start_release(Holding::of(member), now_ns);
    if (!step->open_) continue;
    step->lock_ = release;
    ++release->open_release_count_;
  }
  if (release->open_release_count_ == 0) end(release, {AnyAnswer(Done{}), Resolution::paid});
}

void RequestQueue::finish_lock_step(const RequestPtr& step, int64_t now_ns) {
  const RequestPtr lock = std::move(step->lock_);
  Resolved<AnyAnswer> outcome = *std::exchange(step->outcome, std::nullopt);
  if (!lock->open_) return;
  if (is_one_of<ReleaseLease>(lock->asked)) {
    if (--lock->open_release_count_ == 0 || !outcome) end(lock, std::move(outcome));
    return;
  }
  if (outcome) {
    lock->members_.push_back(std::get<HeldLease>(*outcome));
    return continue_lock(lock, now_ns);
  }
  // A step outlasts an outage by itself, but ends if the book or a quota is full.
  if (outcome.must_retry() && now_ns < lock->wait_until_ns)
    return pause_until(lock, now_ns + kLockRetryPauseNs);
  release_members(*lock, now_ns);
  end(lock, std::move(outcome));
}

void RequestQueue::release_members(Request& lock, int64_t now_ns) {
  for (const HeldLease& member : std::exchange(lock.members_, {}))
    release_lease(Holding::of(member), now_ns);
}

}  // namespace casbook::client
