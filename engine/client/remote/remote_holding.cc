#include "client/remote/remote_holding.h"

#include <casbook/slots.h>

#include "base/clock.h"

namespace casbook::client {

service::LockRequest make_lock_request(service::LockAction action, const std::string& name,
                                       const HolderId& holder) {
  std::string owner = holder.description + " #";
  for (int shift = 60; shift >= 0; shift -= 4) owner += "0123456789abcdef"[holder.id >> shift & 15];
  return {.action = action, .key = name, .owner = std::move(owner), .entry = "1"};
}

GatewayRequest write_lock_request(const service::LockRequest& request) {
  return {.bytes = service::encode_link_request(request),
          .slot = slot_of(request.key),
          .lane = Lane::leases};
}

GatewayRequest RemoteHolding::write_renewal() const {
  service::LockRequest renewal =
      make_lock_request(service::LockAction::renew, fence().lease, holder());
  renewal.ttl = ttl_;
  renewal.token = {fence().epoch, fence().token};
  return write_lock_request(renewal);
}

int64_t RemoteHolding::expires_ns() {
  const std::lock_guard lock(mutex_);
  return confirmed_ns_ + std::chrono::nanoseconds(ttl_).count();
}

// The caller holds the mutex.
LeaseStatus RemoteHolding::judge() {
  const auto left = ttl_ - std::chrono::nanoseconds(base::boot_clock_ns() - confirmed_ns_);
  if (!end_ && left.count() <= 0) end_ = is_revoking_ ? LeaseState::revoked : LeaseState::expired;
  if (end_ || is_revoking_) signal().report(end_.value_or(LeaseState::revoking));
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
  // A renewal is also the only way to learn of a revocation.
  const int64_t pause_ns = std::min(ttl_.count() * base::kNsPerMs / 4, 1000 * base::kNsPerMs);
  const int64_t due_ns = answered_ns_ + pause_ns;
  return due_ns - due_ns % (pause_ns / 4);  // Leases with the same TTL then share their syncs.
}

bool RemoteHolding::take_renewal(const Result<service::LockRequest::Answer>& reply,
                                 int64_t sent_ns) {
  const int64_t* const is_renewed = reply ? std::get_if<int64_t>(&*reply) : nullptr;
  if (reply ? !is_renewed : reply.error().code != Code::lease_expired) return false;
  const std::lock_guard lock(mutex_);
  if (has_ended(judge().state)) return true;
  answered_ns_ = sent_ns;
  is_revoking_ = !reply;
  if (reply) confirmed_ns_ = sent_ns;
  if (reply && *is_renewed != 1) end_ = LeaseState::revoked;
  return true;
}

void RemoteHolding::note_superseded() {
  const std::lock_guard lock(mutex_);
  if (!has_ended(judge().state)) end_ = LeaseState::superseded;
  signal().report(*end_);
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

}  // namespace casbook::client
