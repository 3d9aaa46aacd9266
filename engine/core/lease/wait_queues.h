// The waiters that one session keeps in the lines (lines.h) for other callers, such as the requests
// of a client, a gateway or other hosts. They need neither a session nor a thread of their own.
//
//   join() --> waiting --advance()--> its turn --end_turn(), join() or kTurnNs--> gone
//
// A turn grants nothing. It keeps the lease free while the caller tries to acquire it, with
// Leases::act_for_waiter(). A caller that has been paused therefore never becomes the holder.
//
// W1  The first waiter of each queue has an entry in its line, and gets it before its predecessor's
//     entry is cleared. So the order among all sessions holds, unless the pool is full.
// W2  A release marks the entry and wakes the session. Each kSweepNs, advance() also looks at every
//     queue for what raises no event: an expiry, a death, or its own entries' removal by Q3.
// W3  If a turn runs out, all waiters of its party are told to ask again. A paused caller with many
//     waiters thus delays each line only once. A silent host delays it twice.
//
// Crash windows: a session that dies leaves its entries, which Q3 removes. One thread at a time.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "lease/lines.h"
#include "lease/table.h"

namespace casbook::lease {

constexpr int64_t kSweepNs = 50'000'000;
constexpr int64_t kTurnNs = 500'000'000;

struct WaitOptions {
  std::string name;
  Arrival arrival = 0;  // of an earlier wait, whose place it takes again
  uint32_t permits = 1;
  uint64_t owner_id = 0;  // only displayed
  uint64_t party = 0;     // Waiters with the same number other than 0 are paused together.
  // If this comes to be the identity of the holder, the waiter is told to ask again, and re-enters.
  uint64_t identity = 0;
  uint64_t host = 0;  // It is set by the leader, and groups the parties in the same way.

  static void fields(auto& io, auto& of) {  // for forwarding
    io(of.name, of.arrival, of.permits, of.owner_id, of.party, of.identity);
  }
};

// These return the identity of a holder, which is its value if a step has granted the lease.
uint64_t identify_by_value(std::string_view value);
uint64_t identify_by_owner(uint64_t holder_word, uint64_t owner_id);

// Tells a waiter to try now.
struct EndedWait {
  uint64_t id;
  Arrival arrival;
};

class WaitQueues {
 public:
  // The session must not block in Leases::acquire() meanwhile. Unless `is_leader`, the order holds
  // only among these waiters, and the first of each queue is told to try periodically.
  WaitQueues(const commit::Store& store, arena::AttachmentRef self, const arena::LifeWatch& watch,
             uint32_t session, bool is_leader);
  ~WaitQueues();
  WaitQueues(const WaitQueues&) = delete;
  WaitQueues& operator=(const WaitQueues&) = delete;

  // Precondition: no waiter has this `id`.
  Arrival join(uint64_t id, const WaitOptions& terms);
  // Ends the wait or its turn, if there still is one.
  void leave(uint64_t id);
  bool contains(uint64_t id) const { return members_.contains(id); }
  // These two do nothing unless it is the turn of that arrival.
  void end_turn(std::string_view name, Arrival arrival);
  void extend_turn(std::string_view name, Arrival arrival);
  // Returns whether one of these waiters came earlier. Every waiter is earlier than the arrival 0.
  bool has_earlier(std::string_view name, Arrival arrival) const;
  bool is_empty() const { return queues_.empty(); }

  // Returns the waits that have ended. It costs one load if there is no news.
  std::vector<EndedWait> advance();
  // Call advance() again when the event has left this sequence, and at due_ns() at the latest.
  arena::EventLine& event() const { return *event_; }
  // Returns null if the event is in the book's file.
  const std::shared_ptr<arena::EventLine>& private_event() const { return private_event_; }
  uint64_t sequence() const { return sequence_; }
  int64_t due_ns() const { return due_ns_; }

 private:
  struct Member {
    uint64_t id;
    WaitOptions terms;
    PooledEntry* pooled = nullptr;
    int64_t turn_ends_ns = 0;  // 0 while it waits
    uint64_t turn_lsn = 0;
  };
  using Members = std::multimap<Arrival, Member>;
  struct Queue {
    uint64_t hash = 0;
    Members members{};
    size_t listed = 0;  // the members that have been given an entry
    bool has_changed = false;
  };
  using Queues = std::map<std::string, Queue, std::less<>>;

  bool has_entry(const Queue& queue, const Member& member) const;
  void publish(Queue& queue, Member& member, bool is_first);
  void publish_first(Queue& queue);
  void withdraw(Queue& queue, Member& member);
  void plan_sweep(int64_t now_ns);
  void remove(Queue& queue, Members::iterator member);
  void send_back(Queue& queue, const auto& is_chosen);
  void begin_turn(Member& member) const;
  Members::iterator find_turn(Queue& queue, Arrival arrival);
  bool has_lapsed(const Slot& slot);
  bool admits(const Key& key, uint32_t permits);
  void offer_turn(const std::string& name, Queue& queue);
  void take_turn_back(Queue& queue);
  void sweep(const std::string& name, Queue& queue, int64_t now_ns);

  const commit::Store& store_;
  const Table table_;
  const Owners owners_;
  const Lines lines_;
  const uint32_t session_;
  const bool is_leader_;
  const bool uses_lines_;
  const std::shared_ptr<arena::EventLine> private_event_;
  arena::EventLine* const event_;
  uint64_t sequence_ = 0;
  int64_t due_ns_ = 0;
  bool has_changed_ = true;
  uint64_t sweep_count_ = 0;
  Arrival last_arrival_ = 0;
  Queues queues_;
  std::unordered_map<uint64_t, std::pair<Queues::iterator, Members::iterator>> members_;
  std::set<uint64_t> silent_hosts_;  // Each has let its last turn run out.
  std::vector<EndedWait> ended_;
  std::map<std::pair<uint64_t, uint64_t>, bool> is_holder_dead_;  // within one advance()
};

}  // namespace casbook::lease
