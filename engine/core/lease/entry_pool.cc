// The pool of entries for waiters without a session of their own: open addressing by the line's
// bucket. An entry is free if its ticket is 0, or if its session has stopped looking (Q3).
#include <bitset>

#include "lease/lines.h"

namespace casbook::lease {

PooledEntry& Lines::probe_pool(uint64_t hash, uint64_t step) const {
  const uint64_t home = hash % kLineBuckets * pool_.size() / kLineBuckets;
  return pool_[(home + step) % pool_.size()];
}

// Relaxed: both words were written before the entry that names the session.
bool Lines::is_pool_user(uint32_t session) const {
  return session < store_.sessions() &&
         waiters_[session].pool_user.load_relaxed() == waiters_[session].attachment.load_relaxed();
}

PooledEntry* Lines::claim_pooled(Ticket ticket, uint64_t hash, bool is_first) const {
  CASBOOK_ASSERT(ticket != 0 && ticket != kNoTicket);
  // The bound keeps the sweeps of a full pool cheap, and leaves room for a waiter of each session.
  const uint64_t home_size = pool_.size() / kLineBuckets;
  const uint64_t steps_max =
      is_first ? std::min<uint64_t>(pool_.size(), 2 * home_size + store_.sessions() + 32)
               : home_size / 2;
  std::bitset<kSessionsMax> is_looking;
  for (uint64_t step = 0; step < steps_max; ++step) {
    PooledEntry& pooled = probe_pool(hash, step);
    // Relaxed: the CAS below fails if these are out of date.
    const base::Pair seen{pooled.entry.lo.load_relaxed(), pooled.entry.hi.load_relaxed()};
    const auto user = static_cast<uint32_t>(seen.lo % kSessionsMax);
    if (seen.lo != 0 && (is_looking[user] || (is_pool_user(user) && !is_overdue(user)))) {
      is_looking[user] = true;
      continue;
    }
    // [line] LINEARIZATION POINT of joining. Release: publishes the WaiterLines.
    if (!pooled.entry.cas16_acq_rel(seen, {ticket, hash})) continue;
    base::AtomicU64& reach = bucket(hash).reach;
    // Progress: the word only grows.
    for (uint64_t known = reach.load_relaxed(); known <= step; known = reach.load_relaxed())
      reach.cas_acq_rel(known, step + 1);  // [line]
    count_join(ticket, hash);
    return &pooled;
  }
  return nullptr;
}

void Lines::list_pooled(std::optional<uint64_t> hash, std::vector<Waiting>& into) const {
  // The pid of each session that has been looked at, or -1 if it is dead.
  std::vector<std::optional<int64_t>> pids(store_.sessions());
  const auto now = static_cast<Arrival>(base::wall_clock_ms()) * 1000;
  const uint64_t steps = hash ? bucket(*hash).reach.load_relaxed() : UINT64_MAX;
  for (uint64_t step = 0; step < std::min<uint64_t>(steps, pool_.size()); ++step) {
    const PooledEntry& pooled = hash ? probe_pool(*hash, step) : pool_[step];
    const Ticket ticket = pooled.entry.lo.load_acquire();  // [line]
    const auto session = static_cast<uint32_t>(ticket % kSessionsMax);
    if (ticket == 0 || !is_pool_user(session)) continue;
    // Relaxed: the values are only displayed.
    const arena::AttachmentRef owner{waiters_[session].attachment.load_relaxed()};
    std::optional<int64_t>& pid = pids[session];
    if (!pid) pid = owners_.is_alive(owner) ? pid_of(store_.mapping(), owner) : -1;
    if (pid == -1) continue;
    const Arrival waited_us =
        std::min(now - std::min(now, ticket >> kSessionBits), kArrivalMax / 4);
    into.push_back({pooled.entry.hi.load_relaxed(),
                    ticket,
                    {.pid = *pid,
                     .owner_id = pooled.owner_id.load_relaxed(),
                     .permits = static_cast<uint32_t>(pooled.permits.load_relaxed()),
                     .waited = std::chrono::microseconds(waited_us)},
                    1 + static_cast<uint32_t>(pooled.unlisted.load_relaxed())});
  }
}

}  // namespace casbook::lease
