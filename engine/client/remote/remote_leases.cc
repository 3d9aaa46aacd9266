#include "client/remote/remote_leases.h"

#include <unistd.h>

#include <casbook/slots.h>

#include "base/quiet_thread.h"
#include "base/sleep.h"

namespace casbook::client {

GatewayRequest write_lock_command(const char* verb, const std::string& name, uint64_t owner,
                                  std::chrono::milliseconds ttl) {
  const std::string holder = "pid " + std::to_string(getpid()) + " " + std::to_string(owner);
  GatewayRequest request{.words = {verb, name, holder, "ENTRY", "1"}, .slot = slot_of(name)};
  if (ttl.count() != 0)
    request.words.insert(request.words.end(), {"TTL", std::to_string(ttl.count())});
  return request;
}

// The caller holds the mutex.
LeaseStatus RemoteHolding::judge() {
  const auto left = ttl_ - std::chrono::nanoseconds(base::boot_clock_ns() - confirmed_ns_);
  if (!end_ && left.count() <= 0) end_ = is_revoking_ ? LeaseState::revoked : LeaseState::expired;
  if (end_) return {*end_};
  if (is_revoking_) return {LeaseState::revoking};  // The gateway does not tell the grace time.
  return {left <= ttl_ / 2 ? LeaseState::in_doubt : LeaseState::held, {}, left};
}

LeaseStatus RemoteHolding::read_status() {
  const std::lock_guard lock(mutex_);
  return judge();
}

std::optional<int64_t> RemoteHolding::renewal_due_ns() {
  const std::lock_guard lock(mutex_);
  if (has_ended(judge().state)) return std::nullopt;
  return answered_ns_ + renewal_pause_ns();
}

// A renewal is also the only way to learn of a revocation.
int64_t RemoteHolding::renewal_pause_ns() const {
  return std::min(ttl_.count() * base::kNsPerMs / 4, 1000 * base::kNsPerMs);
}

bool RemoteHolding::take_renewal(const Result<RespValue>& reply, int64_t sent_ns) {
  if (reply ? reply->type != RespValue::Type::integer : reply.error().code != Code::lease_expired)
    return false;
  const std::lock_guard lock(mutex_);
  if (has_ended(judge().state)) return true;
  answered_ns_ = sent_ns;
  is_revoking_ = !reply;
  if (reply) confirmed_ns_ = sent_ns;
  if (reply && reply->integer != 1) end_ = LeaseState::revoked;
  return true;
}

void RemoteHolding::stop() {
  const std::lock_guard lock(mutex_);
  if (!has_ended(judge().state)) end_ = LeaseState::released;
}

void RemoteHolding::note_release(bool was_held) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(has_sent_release_, true) && !was_held && end_ == LeaseState::released)
    end_ = LeaseState::revoked;
}

// A gateway that hangs must leave time for another within the default TTL.
RemoteRenewals::RemoteRenewals(RemoteBook& book)
    : stop_(book.stop().get_token()), line_(book, "best", std::chrono::seconds(2)) {}

Result<void> RemoteRenewals::add(const std::shared_ptr<RemoteHolding>& lease) {
  const std::lock_guard lock(mutex_);
  leases_.push_back(lease);
  if (lease->renewal_due_ns() < wake_ns_) {
    wake_ns_ = 0;
    added_.notify_one();
  }
  if (stop_.stop_requested() || thread_.joinable()) return {};
  return base::start_quiet_thread(thread_, "casbook-renew", [this] { run(); });
}

void RemoteRenewals::join() {
  CASBOOK_ASSERT(stop_.stop_requested());
  std::unique_lock lock(mutex_);
  std::thread thread = std::move(thread_);
  lock.unlock();
  if (thread.joinable()) thread.join();
}

// It also returns those that are nearly due, so that leases come to share their pipelines.
RemoteRenewals::Leases RemoteRenewals::await_due() {
  std::unique_lock lock(mutex_);
  const int64_t now_ns = base::boot_clock_ns();
  wake_ns_ = now_ns + 1000 * base::kNsPerMs;
  Leases due;
  std::erase_if(leases_, [&](const std::weak_ptr<RemoteHolding>& known) {
    const auto lease = known.lock();
    const auto due_ns = lease ? lease->renewal_due_ns() : std::nullopt;
    if (!due_ns) return true;
    if (*due_ns - lease->renewal_pause_ns() / 4 <= now_ns) due.push_back(lease);
    wake_ns_ = std::min(wake_ns_, *due_ns);
    return false;
  });
  if (wake_ns_ <= now_ns) return due;
  due.clear();
  added_.wait_for(lock, stop_, std::chrono::nanoseconds(wake_ns_ - now_ns),
                  [this] { return wake_ns_ == 0; });
  return due;
}

bool RemoteRenewals::try_renew(const Leases& leases) {
  if (!line_.prepare()) return false;
  std::vector<GatewayRequest> requests;
  for (const auto& lease : leases)
    requests.push_back(
        write_lock_command("CASBOOK.RENEW", lease->fence().lease, lease->owner(), lease->ttl()));
  const int64_t sent_ns = base::boot_clock_ns();
  const auto replies = line_.gateways().attempt_all(requests);
  bool has_all = true;
  for (size_t i = 0; i < leases.size(); ++i)
    has_all &= leases[i]->take_renewal(replies[i].reply, sent_ns);
  return has_all;
}

// It connects at once, because a login can take longer than a short TTL allows.
void RemoteRenewals::run() {
  (void)line_.prepare();
  while (!stop_.stop_requested())
    if (const Leases due = await_due(); !due.empty() && !try_renew(due))
      base::sleep_ns(20 * base::kNsPerMs);
}

}  // namespace casbook::client
