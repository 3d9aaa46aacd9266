#include "lease/wait_queues.h"

#include "base/hash.h"
#include "log/durable.h"
#include "log/log_reader.h"

namespace casbook::lease {

namespace {

// A follower cannot tell whether a lease has expired, so its first waiter asks in each such sweep.
constexpr uint64_t kSweepsBetweenPolls = 4;
// Only each such sweep visits all members of a longer queue.
constexpr uint64_t kSweepsBetweenVisits = 20;
constexpr size_t kShortQueueMax = 64;
// With more queues, a session only shows that it is alive in all but each fourth sweep.
constexpr size_t kFewQueuesMax = 256;
constexpr uint64_t kSweepsBetweenCrowdVisits = 4;

uint64_t identify_holder(const Slot& slot) {
  if ((slot[kTraits] & kByStepBit) != 0) return identify_by_value(slot.value());
  return identify_by_owner(slot[kHolder], slot[kOwnerId]);
}

}  // namespace

uint64_t identify_by_value(std::string_view value) {
  return base::hash_bytes(value.data(), value.size());
}

uint64_t identify_by_owner(uint64_t holder_word, uint64_t owner_id) {
  if (owner_id == 0) return 0;
  const uint64_t words[] = {holder_word, owner_id};
  return base::hash_bytes(words, sizeof words);
}

WaitQueues::WaitQueues(const commit::Store& store, arena::AttachmentRef self,
                       const arena::LifeWatch& watch, uint32_t session, bool is_leader)
    : store_(store),
      table_(store),
      owners_(store, self, &watch),
      lines_(store, owners_),
      session_(session),
      is_leader_(is_leader),
      uses_lines_(is_leader),
      private_event_(uses_lines_ ? nullptr : std::make_shared<arena::EventLine>()),
      event_(uses_lines_ ? &lines_.waiters_[session].event : private_event_.get()) {
  CASBOOK_ASSERT(session < store.sessions());
  if (!uses_lines_) return;
  lines_.clear_own_entry(session);
  for (PooledEntry& pooled : lines_.pool_) {
    const Ticket left_behind = pooled.entry.lo.load_relaxed();
    if (left_behind != 0 && left_behind % kSessionsMax == session)
      pooled.entry.cas16_acq_rel({left_behind, pooled.entry.hi.load_relaxed()}, {0, 0});  // [line]
  }
  // Relaxed: published with each entry.
  lines_.waiters_[session].attachment.store_relaxed(self.value);
  lines_.waiters_[session].pool_user.store_relaxed(self.value);
}

WaitQueues::~WaitQueues() {
  if (!uses_lines_) return;
  for (auto& [name, queue] : queues_) {
    for (auto& [arrival, member] : queue.members) withdraw(queue, member);
    lines_.call_first(queue.hash);
  }
  lines_.waiters_[session_].pool_user.store_relaxed(0);
}

// Relaxed: the next sweep corrects a stale answer.
bool WaitQueues::has_entry(const Queue& queue, const Member& member) const {
  return member.pooled &&
         member.pooled->entry.lo.load_relaxed() == ticket_of(member.terms.arrival, session_) &&
         member.pooled->entry.hi.load_relaxed() == queue.hash;
}

void WaitQueues::publish(Queue& queue, Member& member, bool is_first) {
  if (!uses_lines_ || has_entry(queue, member)) return;
  if (member.pooled) --queue.listed;
  member.pooled =
      lines_.claim_pooled(ticket_of(member.terms.arrival, session_), queue.hash, is_first);
  if (!member.pooled) return;
  ++queue.listed;
  // Relaxed: these are only displayed.
  member.pooled->owner_id.store_relaxed(member.terms.owner_id);
  member.pooled->permits.store_relaxed(member.terms.permits);
  member.pooled->unlisted.store_relaxed(0);
}

void WaitQueues::publish_first(Queue& queue) {
  if (queue.members.empty()) return;
  Member& first = queue.members.begin()->second;
  publish(queue, first, true);
  if (first.pooled) first.pooled->unlisted.store_relaxed(queue.members.size() - queue.listed);
}

void WaitQueues::withdraw(Queue& queue, Member& member) {
  if (!member.pooled) return;
  const base::Pair own{ticket_of(member.terms.arrival, session_), queue.hash};
  member.pooled->entry.cas16_acq_rel(own, {0, 0});  // [line] LINEARIZATION POINT of leaving
  member.pooled = nullptr;
  --queue.listed;
}

// Relaxed: a stale value lets another session pass over this one, or not yet.
void WaitQueues::plan_sweep(int64_t now_ns) {
  due_ns_ = now_ns + line_time(kSweepNs);
  if (uses_lines_) lines_.waiters_[session_].due_ns.store_relaxed(static_cast<uint64_t>(due_ns_));
}

Arrival WaitQueues::join(uint64_t id, const WaitOptions& terms) {
  CASBOOK_ASSERT(!contains(id));
  if (queues_.empty()) {
    plan_sweep(base::monotonic_ns());
    silent_hosts_.clear();
  }
  silent_hosts_.erase(terms.host);
  last_arrival_ = uses_lines_ ? lines_.draw_arrival() : arrival_after(last_arrival_);
  // An arrival from a host whose clock is ahead must not stay behind all later ones.
  const Arrival arrival =
      terms.arrival == 0 ? last_arrival_ : std::min(terms.arrival, last_arrival_);
  const auto place = queues_.try_emplace(terms.name, Queue{table_.key_of(terms.name).hash}).first;
  Queue& queue = place->second;
  auto member = find_turn(queue, arrival);
  if (member == queue.members.end())
    member = queue.members.emplace(arrival, Member{});
  else
    members_.erase(member->second.id);
  member->second = {.id = id, .terms = terms, .pooled = member->second.pooled};
  member->second.terms.arrival = arrival;
  members_.emplace(id, std::pair(place, member));
  if (member != queue.members.begin()) {
    publish(queue, member->second, false);
  } else if (const auto next = std::next(member);
             next != queue.members.end() && has_entry(queue, next->second)) {
    next->second.pooled->unlisted.store_relaxed(0);
  }
  publish_first(queue);
  queue.has_changed = has_changed_ = true;
  return arrival;
}

// The queue stays, even if it is empty, until advance() comes to it.
void WaitQueues::remove(Queue& queue, Members::iterator member) {
  const bool was_first = member == queue.members.begin();
  if (const auto next = std::next(member); was_first && next != queue.members.end())
    publish(queue, next->second, true);
  withdraw(queue, member->second);
  members_.erase(member->second.id);
  const std::string name = std::move(queue.members.extract(member).mapped().terms.name);
  publish_first(queue);
  if (!was_first) return;
  queue.has_changed = has_changed_ = true;
  if (!uses_lines_) return;
  // [line] Forbids: a releaser still sees the entry, while this read still sees the holder. So
  // while there is a holder, its release will call the next waiter.
  base::full_fence();
  Slot slot;
  if (!table_.find({name, queue.hash}, nullptr, slot) || !slot.has_holder())
    lines_.call_first(queue.hash);
}

void WaitQueues::leave(uint64_t id) {
  if (const auto found = members_.find(id); found != members_.end())
    remove(found->second.first->second, found->second.second);
}

WaitQueues::Members::iterator WaitQueues::find_turn(Queue& queue, Arrival arrival) {
  const auto [first, end] = queue.members.equal_range(arrival);
  const auto found =
      std::find_if(first, end, [](const auto& one) { return one.second.turn_ends_ns != 0; });
  return found == end ? queue.members.end() : found;
}

void WaitQueues::end_turn(std::string_view name, Arrival arrival) {
  const auto place = queues_.find(name);
  if (place == queues_.end()) return;
  Queue& queue = place->second;
  if (const auto member = find_turn(queue, arrival); member != queue.members.end())
    remove(queue, member);
}

void WaitQueues::begin_turn(Member& member) const {
  member.turn_ends_ns = base::monotonic_ns() + line_time(kTurnNs);
  member.turn_lsn = log::last_position(store_).lsn();
}

void WaitQueues::extend_turn(std::string_view name, Arrival arrival) {
  const auto place = queues_.find(name);
  if (place == queues_.end()) return;
  if (const auto member = find_turn(place->second, arrival); member != place->second.members.end())
    begin_turn(member->second);
}

bool WaitQueues::has_earlier(std::string_view name, Arrival arrival) const {
  const auto place = queues_.find(name);
  if (place == queues_.end() || place->second.members.empty()) return false;
  return arrival == 0 || place->second.members.begin()->first < arrival;
}

// Ends the chosen waits without a turn. It begins at the back, so that the front changes only once.
void WaitQueues::send_back(Queue& queue, const auto& is_chosen) {
  const size_t count_before = ended_.size();
  for (auto after = queue.members.end(); after != queue.members.begin();) {
    const auto member = std::prev(after);
    if (member->second.turn_ends_ns != 0 || !is_chosen(member->second.terms)) {
      after = member;
      continue;
    }
    ended_.push_back({member->second.id, member->first});
    remove(queue, member);
  }
  std::reverse(ended_.begin() + static_cast<ptrdiff_t>(count_before), ended_.end());
}

// A proof of life costs a system call, and one process may hold thousands of leases.
bool WaitQueues::has_lapsed(const Slot& slot) {
  if (slot.deadline() <= base::boot_clock_ns()) return true;
  const auto [known, is_new] = is_holder_dead_.try_emplace({slot[kHolder], slot[kIncarnation]});
  if (is_new) known->second = owners_.is_dead(slot);
  return known->second;
}

// Returns whether an attempt of the first waiter could change the lease.
bool WaitQueues::admits(const Key& key, uint32_t permits) {
  Slot slot;
  if (!table_.find(key, nullptr, slot) || slot.is_free()) return true;
  if (!is_leader_) return sweep_count_ % kSweepsBetweenPolls == 0;
  if (!slot.is_shared()) return has_lapsed(slot);
  bool has_room = slot.shares().asked == permits && slot.shares().count < slot.shares().permits;
  if (!has_room)
    table_.for_each_holder(key, nullptr, [&](const Slot& seat) { has_room |= has_lapsed(seat); });
  return has_room;
}

void WaitQueues::offer_turn(const std::string& name, Queue& queue) {
  queue.has_changed = false;
  if (queue.members.empty()) return;
  auto& [arrival, first] = *queue.members.begin();
  if (first.pooled) first.pooled->is_called.store_relaxed(0);
  // [line] Forbids: this clears the mark of a release that the read of the lease then misses.
  base::full_fence();
  if (first.turn_ends_ns != 0 || !admits({name, queue.hash}, first.terms.permits) ||
      (uses_lines_ && lines_.has_earlier(queue.hash, ticket_of(arrival))))
    return;
  begin_turn(first);
  ended_.push_back({first.id, arrival});
}

void WaitQueues::take_turn_back(Queue& queue) {
  const WaitOptions& missed = queue.members.begin()->second.terms;
  const bool is_host_silent = missed.host != 0 && !silent_hosts_.insert(missed.host).second;
  const auto is_paused = [&](const WaitOptions& of) {
    return is_host_silent ? of.host == missed.host : missed.party != 0 && of.party == missed.party;
  };
  for (auto& [name, other] : queues_) send_back(other, is_paused);
  remove(queue, queue.members.begin());
}

void WaitQueues::sweep(const std::string& name, Queue& queue, int64_t now_ns) {
  if (queue.members.empty()) return;
  Member& first = queue.members.begin()->second;
  if (first.turn_ends_ns != 0) {
    // A caller on another host needs that position before it can use its turn.
    if (store_.is_replicated() && log::durable_position(store_).lsn() < first.turn_lsn)
      first.turn_ends_ns = now_ns + line_time(kTurnNs);
    if (now_ns < first.turn_ends_ns) return publish_first(queue);
    take_turn_back(queue);
  }
  // Whichever entries were removed during a pause, the counts must agree with the pool again.
  const bool visits_all =
      queue.members.size() <= kShortQueueMax || sweep_count_ % kSweepsBetweenVisits == 0;
  if (visits_all)
    for (auto& [arrival, member] : queue.members)
      if (member.pooled && !has_entry(queue, member)) withdraw(queue, member);
  publish_first(queue);
  const auto may_reenter = [](const auto& one) { return one.second.terms.identity != 0; };
  if (!visits_all || std::ranges::none_of(queue.members, may_reenter)) return;
  if (Slot slot;
      table_.find({name, queue.hash}, nullptr, slot) && slot.has_holder() && !slot.is_revoking()) {
    const uint64_t holder = identify_holder(slot);
    send_back(queue,
              [holder](const WaitOptions& of) { return holder != 0 && of.identity == holder; });
  }
}

std::vector<EndedWait> WaitQueues::advance() {
  const int64_t now_ns = base::monotonic_ns();
  bool must_sweep = now_ns >= due_ns_;
  if (must_sweep) {
    plan_sweep(now_ns);
    ++sweep_count_;
    must_sweep = queues_.size() <= kFewQueuesMax || sweep_count_ % kSweepsBetweenCrowdVisits == 0;
  }
  // Relaxed: a stale sequence ends the caller's sleep at once.
  if (!must_sweep && !has_changed_ && event_->sequence.load_relaxed() == sequence_) return {};
  sequence_ = arena::prepare_wait(*event_);
  is_holder_dead_.clear();
  if (must_sweep) {
    for (auto& [name, queue] : queues_) sweep(name, queue, now_ns);
    plan_sweep(base::monotonic_ns());  // A long sweep must not be due again at once.
  }
  has_changed_ = false;
  for (auto next = queues_.begin(); next != queues_.end();) {
    auto& [name, queue] = *next;
    if (queue.members.empty()) {
      next = queues_.erase(next);
      continue;
    }
    const PooledEntry* const pooled = queue.members.begin()->second.pooled;
    // A follower's waiter that has just failed would be told to try again at once.
    if (must_sweep || (is_leader_ && queue.has_changed) ||
        (pooled && pooled->is_called.load_relaxed() != 0))
      offer_turn(name, queue);
    ++next;
  }
  return std::exchange(ended_, {});
}

}  // namespace casbook::lease
