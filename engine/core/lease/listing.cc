#include "lease/listing.h"

namespace casbook::lease {

// Deadlines use the leader's clock, so a follower reports the full TTL that a failover would give.
int64_t Listing::deadline_here(const Slot& slot, int64_t now_ns) const {
  const bool follows = store_.replication().role.load_relaxed() ==
                       static_cast<uint64_t>(arena::ReplicaRole::following);
  if (!follows || slot.deadline() == kNever) return slot.deadline();
  return static_cast<int64_t>(static_cast<uint64_t>(now_ns) + slot[kTtl]);
}

LeaseInfo Listing::describe(const Slot& slot, std::span<const Lines::Waiting> waiters) const {
  const Key key = table_.key_of(slot.name());
  const int64_t now = base::boot_clock_ns();
  LeaseInfo info;
  info.name = slot.name();
  info.value = slot.value();
  info.lease = slot.lease();
  info.position = {slot.version()};
  info.owner_id = slot[kOwnerId];
  info.detached = slot[kHolder] == kDetached;
  info.count = slot.count();
  info.revoking = slot.is_revoking();
  info.remaining = time_until(deadline_here(slot, now), now);
  info.since_ms = static_cast<int64_t>(slot[kTraits] & kDateMask);
  if (info.remaining != kNoEndRemaining)
    info.until_ms = base::wall_clock_ms() + info.remaining.count() / base::kNsPerMs;
  if (owners_.is_attached_here(slot)) {
    const arena::AttachmentRef owner{slot[kHolder]};
    info.attachment = owner.index();
    info.owner_alive = owners_.is_alive(owner);
    info.pid = pid_of(store_.mapping(), owner);
  } else if (arena::is_host_holder(slot[kHolder])) {
    const arena::HolderProbe probe(store_.mapping());
    info.owner_alive = !probe.is_dead(slot.holder());
    if (probe.is_of_this_host(slot.holder())) info.pid = arena::pid_of_host_holder(slot[kHolder]);
  }
  info.shared = slot.seat() != 0;
  if (Slot own; info.shared && table_.find(key, nullptr, own) && own.is_shared())
    info.permits = own.shares().permits;
  for (auto next = std::ranges::lower_bound(waiters, key.hash, {}, &Lines::Waiting::hash);
       next != waiters.end() && next->hash == key.hash; ++next) {
    info.line.push_back(next->waiter);
    info.waiters += next->count;
  }
  return info;
}

std::vector<LeaseInfo> Listing::holders(std::string_view name) const {
  const Key key = table_.key_of(name);
  const auto waiters = lines_.list(key.hash);
  std::vector<LeaseInfo> list;
  table_.for_each_holder(key, nullptr,
                         [&](const Slot& slot) { list.push_back(describe(slot, waiters)); });
  return list;
}

std::vector<LeaseInfo> Listing::all(size_t count_max) const {
  const auto waiters = lines_.list();
  std::vector<LeaseInfo> list;
  Slot slot;
  for (uint64_t i = 0; i < table_.count() && list.size() < count_max; ++i) {
    slot.read(store_, nullptr, table_.at(i));
    if (slot.has_holder()) list.push_back(describe(slot, waiters));
  }
  return list;
}

LeaseStatus Listing::status(std::string_view name, Position token) const {
  const Key key = table_.key_of(name);
  const int64_t now = base::boot_clock_ns();
  LeaseStatus status{.state = LeaseState::released, .lease = {.token = token}};
  Slot slot;
  // A free seat beyond the counted ones may still record a revocation.
  for (uint32_t seat = 0, seats = 0; seat <= kSharedLease; ++seat) {
    const bool exists = table_.find(key.at_seat(seat), nullptr, slot);
    if (!exists && seat > seats) break;
    if (!exists) continue;
    if (seat == 0) seats = slot.shares().seats;
    if (token.value != 0 && slot.has_revoked(token)) return {LeaseState::revoked, status.lease};
    if (!slot.has_holder()) continue;
    if (slot.lease().token > token) status.state = LeaseState::superseded;
    if (slot.lease().token != token) continue;
    const auto remaining = time_until(deadline_here(slot, now), now);
    if (remaining.count() > 0 && !owners_.is_dead(slot))
      return {slot.is_revoking() ? LeaseState::revoking : LeaseState::held, slot.lease(),
              remaining};
    return {slot.is_revoking() ? LeaseState::revoked : LeaseState::expired, slot.lease()};
  }
  return status;
}

Census Listing::count() const {
  Census census;
  const int64_t now = base::boot_clock_ns();
  Slot slot;
  for (uint64_t i = 0; i < table_.count(); ++i) {
    if (commit::peek_word(store_, table_.at(i), kHolder).value == 0) continue;
    slot.read(store_, nullptr, table_.at(i));
    if (!slot.has_holder()) continue;
    ++(deadline_here(slot, now) <= now || owners_.is_dead(slot) ? census.lapsed : census.held);
  }
  for (const Lines::Waiting& waiting : lines_.list()) {
    census.waiters += waiting.count;
    census.longest_wait = std::max(census.longest_wait, waiting.waiter.waited);
  }
  return census;
}

}  // namespace casbook::lease
