#include "lease/lines.h"

#include <tuple>

#include "commit/region_room.h"

namespace casbook::lease {

static_assert(line_bytes(kSessionsMax) ==
              commit::kLineBoardBytes + kSessionsMax * commit::kWaiterBytes);
static_assert(commit::kPooledEntryBytesPerSession % sizeof(PooledEntry) == 0);

namespace {

// Replaces the word by next(word), and returns that. Progress: a CAS fails only if another
// succeeds.
uint64_t advance_word(base::AtomicU64& word, uint64_t (*next)(uint64_t)) {
  for (;;) {
    const uint64_t seen = word.load_relaxed();
    const uint64_t wanted = next(seen);
    if (word.cas_acq_rel(seen, wanted)) return wanted;  // [line] Release: publishes the entry
  }
}

// The loop runs at most twice, because other sessions only ever clear the entry.
void write_entry(base::AtomicPair& entry, base::Pair value) {
  // [line] LINEARIZATION POINT of joining and leaving. Release: publishes the WaiterLines.
  while (!entry.cas16_acq_rel({entry.lo.load_relaxed(), entry.hi.load_relaxed()}, value)) {
  }
}

}  // namespace

int64_t line_time(int64_t ns) {
#ifdef CASBOOK_INSTRUMENTED
  ns *= line_time_factor;
#endif
  return ns;
}

// An absurd clock or a damaged counter must not use up the arrivals.
Arrival arrival_after(Arrival last) {
  constexpr int64_t kDateMsMax = kArrivalMax / 2000;
  const int64_t date_ms = std::clamp<int64_t>(base::wall_clock_ms(), 0, kDateMsMax);
  return std::max(last < kArrivalMax ? last + 1 : 1, static_cast<Arrival>(date_ms) * 1000);
}

int64_t pid_of(const arena::Mapping& mapping, arena::AttachmentRef ref) {
  if (ref.index() >= mapping.geometry().attachments) return 0;
  const auto& slot = mapping.region<arena::AttachmentSlot>(arena::Region::attachments)[ref.index()];
  // Relaxed: the result is only displayed.
  if (arena::slot_generation(slot.state.load_relaxed()) != ref.generation()) return 0;
  return static_cast<int64_t>(slot.pid.load_relaxed());
}

Lines::Lines(const commit::Store& store, const Owners& owners)
    : store_(store),
      owners_(owners),
      board_(reinterpret_cast<LineBoard*>(&store.session(0) + store.sessions())),
      waiters_(reinterpret_cast<WaiterLines*>(board_ + 1)),
      entries_(reinterpret_cast<base::AtomicPair*>(waiters_ + store.sessions())),
      pool_(reinterpret_cast<PooledEntry*>(entries_ + store.sessions()),
            store.sessions() * commit::kPooledEntryBytesPerSession / sizeof(PooledEntry)) {}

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
  const uint32_t sessions = store_.sessions();
  const auto visit = [&](base::AtomicPair& entry, uint32_t session, PooledEntry* pooled) {
    const Ticket ticket = entry.lo.load_acquire();  // [line] and its WaiterLines
    if (ticket == 0) return;
    const uint64_t other = entry.hi.load_relaxed();
    is_empty &= (other ^ hash) % kLineBuckets != 0;
    if (pooled) session = ticket % kSessionsMax;
    if (other != hash || ticket >= before || session >= sessions) return;
    ++earlier.count;
    if (ticket < earlier.ticket) earlier = {earlier.count, session, ticket, pooled};
  };
  for (uint32_t session = 0; session < sessions; ++session)
    visit(entries_[session], session, nullptr);
  // Relaxed: it was raised before the join was counted.
  const uint64_t reach = std::min<uint64_t>(bucket(hash).reach.load_relaxed(), pool_.size());
  PooledEntry* next = &probe_pool(hash, 0);
  for (uint64_t step = 0; step < reach; ++step) {
    visit(next->entry, 0, next);
    next = next == &pool_.back() ? pool_.data() : next + 1;
  }
  if (is_empty) bucket(hash).empty_at.store_relaxed(joins);  // a late store costs another scan
  return earlier;
}

bool Lines::is_overdue(uint32_t session) const {
  // Relaxed: if this is of a later wait, the CAS that removes the entry fails.
  const auto due = static_cast<int64_t>(waiters_[session].due_ns.load_relaxed());
  const int64_t now = base::monotonic_ns();
  const bool is_damaged = due > now + line_time(2 * kPollNsMax);
  return is_damaged || due < now - line_time(kPatienceNs);
}

bool Lines::is_gone(uint32_t session, bool is_pooled) const {
  return is_overdue(session) || (is_pooled && !is_pool_user(session)) ||
         !owners_.is_alive({waiters_[session].attachment.load_relaxed()});
}

// Returns whether a thread was asleep.
bool Lines::call(const Earlier& first) const {
  // Relaxed: the fence of notify() orders it.
  if (first.pooled) first.pooled->is_called.store_relaxed(1);
  return arena::notify(waiters_[first.session].event);
}

Lines::Earlier Lines::find_first(uint64_t hash, Ticket before) const {
  // Progress: in each round an entry leaves the line.
  for (bool has_removed = false;; has_removed = true) {
    const Earlier earlier = scan(hash, before);
    if (earlier.pooled && base::mutated(base::Mutant::lease_places_ignored)) return {};
    if (earlier.count != 0 && is_gone(earlier.session, earlier.pooled != nullptr)) {
      base::AtomicPair& entry = earlier.pooled ? earlier.pooled->entry : entries_[earlier.session];
      entry.cas16_acq_rel({earlier.ticket, hash}, {0, 0});  // [line]
      continue;
    }
    if (has_removed && earlier.count != 0)
      call(earlier);
    else if (has_removed && before != kNoTicket)
      arena::notify(waiters_[before % kSessionsMax].event);
    return earlier;
  }
}

// Checks for dead waiters only if the notification woke no thread, since a sleeper is alive.
void Lines::call_first_slow(uint64_t hash) const {
  const Earlier oldest = scan(hash, kNoTicket);
  if (oldest.count == 0 || call(oldest)) return;
  const Earlier first = find_first(hash, kNoTicket);
  if (first.count != 0) call(first);
}

Arrival Lines::draw_arrival() const { return advance_word(board_->tickets, arrival_after); }

// A dead owner of the session may have left an entry.
void Lines::clear_own_entry(uint32_t session) const { write_entry(entries_[session], {0, 0}); }

void Lines::count_join(Ticket ticket, uint64_t hash) const {
  // An old ticket can rejoin ahead of the waiter that the hint names as first.
  base::AtomicU64& first = bucket(hash).first;
  if (first.load_relaxed() >= ticket) first.store_relaxed(0);
  advance_word(bucket(hash).joins, [](uint64_t joins) { return joins + 1; });
}

std::vector<Lines::Waiting> Lines::list(std::optional<uint64_t> hash) const {
  std::vector<Waiting> list;
  if (hash && !may_have_waiters(*hash)) return list;
  for (uint32_t session = 0; session < store_.sessions(); ++session) {
    const Ticket ticket = entries_[session].lo.load_acquire();  // [line]
    if (ticket == 0 || (hash && hash != entries_[session].hi.load_relaxed())) continue;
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
  list_pooled(hash, list);
  std::sort(list.begin(), list.end(), [](const Waiting& one, const Waiting& other) {
    return std::tie(one.hash, one.ticket) < std::tie(other.hash, other.ticket);
  });
  return list;
}

Waiter::Waiter(const Lines& lines, uint32_t session, const AcquireOptions& options)
    : lines_(lines),
      own_(lines.waiters_[session]),
      entry_(lines.entries_[session]),
      ticket_(ticket_of(lines.draw_arrival(), session)) {
  lines.clear_own_entry(session);
  // Relaxed: published with the entry.
  own_.attachment.store_relaxed(lines.owners_.self().value);
  own_.since_ns.store_relaxed(static_cast<uint64_t>(base::monotonic_ns()));
  own_.owner_id.store_relaxed(options.owner_id);
  own_.permits.store_relaxed(options.permits);
}

void Waiter::stand_in(uint64_t hash) {
  if (hash_ != hash) leave();
  own_.due_ns.store_relaxed(static_cast<uint64_t>(base::monotonic_ns()));
  if (entry_.lo.load_relaxed() == ticket_) return;  // the next poll corrects a stale read
  hash_ = hash;
  write_entry(entry_, {ticket_, hash});
  base::fault_point(base::FaultPoint::lease_line_joining);
  lines_.count_join(ticket_, hash);
}

int64_t Waiter::plan_look(int64_t now_ns) {
  const uint32_t ahead = lines_.find_first(*hash_, ticket_).count;
  if (ahead == 0) lines_.bucket(*hash_).first.store_relaxed(ticket_);  // validated when read
  const int64_t due = now_ns + line_time(std::clamp(ahead * kLookNs, kLookNs, kPollNsMax));
  own_.due_ns.store_relaxed(static_cast<uint64_t>(due));
  return due;
}

void Waiter::leave() {
  if (!hash_) return;
  write_entry(entry_, {0, 0});
  base::fault_point(base::FaultPoint::lease_line_left);
  lines_.call_first(*hash_);
  hash_.reset();
}

}  // namespace casbook::lease
