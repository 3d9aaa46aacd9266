#include "lease/lines.h"

#include <tuple>

#include "commit/later_room.h"

namespace casbook::lease {

static_assert(line_bytes(kSessionsMax) ==
              commit::kLineBoardBytes + kSessionsMax * commit::kWaiterBytes);

namespace {

int64_t line_time(int64_t ns) {
#ifdef CASBOOK_INSTRUMENTED
  ns *= line_time_factor;
#endif
  return ns;
}

// Increments the word and returns its new value. Progress: a CAS fails only if another succeeds.
uint64_t count_up(base::AtomicU64& word) {
  for (;;) {
    const uint64_t seen = word.load_relaxed();
    if (word.cas_acq_rel(seen, seen + 1)) return seen + 1;  // [line] Release: publishes the entry
  }
}

}  // namespace

int64_t pid_of(const arena::Mapping& mapping, arena::AttachmentRef ref) {
  if (ref.index() >= mapping.geometry().attachments) return 0;
  const auto& slot = mapping.region<arena::AttachmentSlot>(arena::Region::attachments)[ref.index()];
  // Relaxed: the result is only displayed.
  if (arena::slot_generation(slot.state.load_relaxed()) != ref.generation()) return 0;
  return static_cast<int64_t>(slot.pid.load_relaxed());
}

Lines::Lines(const commit::Store& store, const Owners& owners) : store_(store), owners_(owners) {
  const uint32_t sessions = store.sessions();
  const uint64_t bytes =
      store.mapping().header().regions[static_cast<uint32_t>(arena::Region::sessions)].bytes;
  if (!store.has_later_room() ||
      bytes < sessions * sizeof(arena::SessionSlot) + line_bytes(sessions))
    return;
  board_ = reinterpret_cast<LineBoard*>(&store.session(0) + sessions);
  waiters_ = reinterpret_cast<WaiterLines*>(board_ + 1);
  entries_ = reinterpret_cast<base::AtomicPair*>(waiters_ + sessions);
}

// Returns 0 if there is none. Relaxed: it is only a hint. An older ticket may have joined since, so
// it must not decide who is woken.
Ticket Lines::known_first(uint64_t hash) const {
  const Ticket ticket = bucket(hash).first.load_relaxed();
  const uint64_t session = ticket % kSessionsMax;
  const bool stands = session < store_.sessions() &&
                      entries_[session].lo.load_relaxed() == ticket &&
                      entries_[session].hi.load_relaxed() == hash;
  return stands ? ticket : 0;
}

Lines::Earlier Lines::scan(uint64_t hash, Ticket before) const {
  // [line] Acquire: the entry of every join that is counted here is seen below.
  const uint64_t joins = bucket(hash).joins.load_acquire();
  Earlier earlier;
  bool is_empty = true;
  for (uint32_t session = 0, sessions = store_.sessions(); session < sessions; ++session) {
    const Ticket ticket = entries_[session].lo.load_acquire();  // [line] and its WaiterLines
    if (ticket == 0) continue;
    const uint64_t other = entries_[session].hi.load_relaxed();
    is_empty &= (other ^ hash) % kLineBuckets != 0;
    if (other != hash || ticket >= before) continue;
    ++earlier.count;
    if (ticket < earlier.ticket) earlier.ticket = ticket, earlier.session = session;
  }
  if (is_empty) bucket(hash).empty_at.store_relaxed(joins);  // a late store costs another scan
  return earlier;
}

bool Lines::is_gone(uint32_t session) const {
  // Relaxed: if these are of a later wait, the CAS that removes the entry fails.
  const auto due = static_cast<int64_t>(waiters_[session].due_ns.load_relaxed());
  const int64_t now = base::monotonic_ns();
  const bool is_damaged = due > now + line_time(2 * kLookNsMax);
  return is_damaged || due < now - line_time(kPatienceNs) ||
         !owners_.is_alive({waiters_[session].attachment.load_relaxed()});
}

Lines::Earlier Lines::find_first(uint64_t hash, Ticket before) const {
  // Progress: in each round an entry leaves the line.
  for (bool has_removed = false;; has_removed = true) {
    const Earlier earlier = scan(hash, before);
    if (earlier.count != 0 && is_gone(earlier.session)) {
      entries_[earlier.session].cas16_acq_rel({earlier.ticket, hash}, {0, 0});  // [line]
      continue;
    }
    if (has_removed && (earlier.count != 0 || before != kNoTicket))
      arena::notify(waiters_[earlier.count != 0 ? earlier.session : before % kSessionsMax].event);
    return earlier;
  }
}

// Checks for dead waiters only if the notification woke no thread, since a sleeper is alive.
void Lines::call_first_slow(uint64_t hash) const {
  const Earlier oldest = scan(hash, kNoTicket);
  if (oldest.count == 0 || arena::notify(waiters_[oldest.session].event)) return;
  const Earlier first = find_first(hash, kNoTicket);
  if (first.count != 0) arena::notify(waiters_[first.session].event);
}

std::vector<Lines::Waiting> Lines::list() const {
  std::vector<Waiting> list;
  for (uint32_t session = 0; board_ && session < store_.sessions(); ++session) {
    const Ticket ticket = entries_[session].lo.load_acquire();  // [line]
    if (ticket == 0) continue;
    // Relaxed: the values are only displayed.
    const WaiterLines& lines = waiters_[session];
    const arena::AttachmentRef owner{lines.attachment.load_relaxed()};
    if (!owners_.is_alive(owner)) continue;
    const auto since = static_cast<int64_t>(lines.since_ns.load_relaxed());
    list.push_back({entries_[session].hi.load_relaxed(),
                    ticket,
                    {.pid = pid_of(store_.mapping(), owner),
                     .owner_id = lines.owner_id.load_relaxed(),
                     .permits = static_cast<uint32_t>(lines.permits.load_relaxed()),
                     .waited = time_until(base::monotonic_ns(), since)}});
  }
  std::sort(list.begin(), list.end(), [](const Waiting& one, const Waiting& other) {
    return std::tie(one.hash, one.ticket) < std::tie(other.hash, other.ticket);
  });
  return list;
}

Waiter::Waiter(const Lines& lines, uint32_t session, const AcquireOptions& options)
    : lines_(lines),
      own_(lines.waiters_[session]),
      entry_(lines.entries_[session]),
      ticket_(count_up(lines.board_->tickets) << kSessionBits | session) {
  write_entry({0, 0});  // a dead owner of this session may have left one
  // Relaxed: published with the entry.
  own_.attachment.store_relaxed(lines.owners_.self().value);
  own_.since_ns.store_relaxed(static_cast<uint64_t>(base::monotonic_ns()));
  own_.owner_id.store_relaxed(options.owner_id);
  own_.permits.store_relaxed(options.permits);
}

// The loop runs at most twice, because other sessions only ever clear the entry.
void Waiter::write_entry(base::Pair entry) {
  // [line] LINEARIZATION POINT of joining and leaving. Release: publishes the WaiterLines.
  while (!entry_.cas16_acq_rel({entry_.lo.load_relaxed(), entry_.hi.load_relaxed()}, entry)) {
  }
}

void Waiter::stand_in(uint64_t hash) {
  if (hash_ != hash) leave();
  own_.due_ns.store_relaxed(static_cast<uint64_t>(base::monotonic_ns()));
  if (entry_.lo.load_relaxed() == ticket_) return;  // the next poll corrects a stale read
  hash_ = hash;
  // An old ticket can rejoin ahead of the waiter that the hint names as first.
  base::AtomicU64& first = lines_.bucket(hash).first;
  if (first.load_relaxed() >= ticket_) first.store_relaxed(0);
  write_entry({ticket_, hash});
  base::fault_point(base::FaultPoint::lease_line_joining);
  count_up(lines_.bucket(hash).joins);
}

int64_t Waiter::plan_look(int64_t now_ns) {
  const uint32_t ahead = lines_.find_first(*hash_, ticket_).count;
  if (ahead == 0) lines_.bucket(*hash_).first.store_relaxed(ticket_);  // validated when read
  const int64_t due = now_ns + line_time(std::clamp(ahead * kLookNs, kLookNs, kLookNsMax));
  own_.due_ns.store_relaxed(static_cast<uint64_t>(due));
  return due;
}

void Waiter::leave() {
  if (!hash_) return;
  write_entry({0, 0});
  base::fault_point(base::FaultPoint::lease_line_left);
  lines_.call_first(*hash_);
  hash_.reset();
}

}  // namespace casbook::lease
