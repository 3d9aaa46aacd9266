#include "client/remote/remote_holding.h"

#include <casbook/slots.h>

#include "base/clock.h"

namespace casbook::client {

GatewayRequest write_lock_command(const char* verb, const std::string& name, const HolderId& holder,
                                  std::chrono::milliseconds ttl) {
  std::string owner = holder.description + " #";
  for (int shift = 60; shift >= 0; shift -= 4) owner += "0123456789abcdef"[holder.id >> shift & 15];
  GatewayRequest request{
      .words = {verb, name, owner, "ENTRY", "1"}, .slot = slot_of(name), .lane = Lane::leases};
  if (ttl.count() != 0)
    request.words.insert(request.words.end(), {"TTL", std::to_string(ttl.count())});
  return request;
}

GatewayRequest RemoteHolding::write_renewal() const {
  GatewayRequest request = write_lock_command("CASBOOK.RENEW", fence().lease, holder(), ttl_);
  const std::string epoch = fence().epoch == 0 ? "" : std::to_string(fence().epoch) + ":";
  request.words.insert(request.words.end(), {"TOKEN", epoch + std::to_string(fence().token.value)});
  return request;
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
