// The lines in which callers wait for leases: first come, first served.
//
// A line is not a linked list. It consists of the entries {ticket, hash} that have the hash of its
// name, ordered by ticket. A session that blocks has one entry of its own. One that waits for many
// callers (wait_queues.h) takes entries from a pool. Joining and leaving each take one CAS, their
// linearization point, so a crash cannot break a line. Lines are local to this file and are not
// logged. They decide who tries next, but never who holds a lease.
//
// Q1  A caller is granted a free lease only if it saw no earlier ticket in its line.
// Q2  Each session sleeps on an event of its own. A release, and a waiter that leaves, wake only
//     the first. A session also looks periodically, since an expiry or a death raises no event.
// Q3  A caller that finds the first waiter dead, or kPatienceNs late for its next look, removes its
//     entry. A stopped waiter that resumes joins again with its original ticket.
//
// Crash windows:
// - N1 The entry is written but the join is not counted. It is ignored, or removed by Q3.
// - N2 The waiter is asleep, or has the lease and is still in line. Q3 removes it.
// - N3 The next waiter was not woken after a release or departure. It polls by itself.
#pragma once

#include <span>
#include <vector>

#include "lease/owners.h"

namespace casbook::lease {

// The date of an arrival in microseconds, raised above all earlier ones in the file. It thus keeps
// its meaning in the book's next file. 54 bits end in the year 2540. 0 stands for no arrival.
using Arrival = uint64_t;
constexpr Arrival kArrivalMax = (uint64_t{1} << (64 - kSessionBits)) - 2;
// An arrival << kSessionBits | the session that waits.
using Ticket = uint64_t;
constexpr Ticket kNoTicket = UINT64_MAX;  // behind every waiter
constexpr Ticket ticket_of(Arrival arrival, uint32_t session = 0) {
  return arrival == 0 || arrival > kArrivalMax ? kNoTicket : arrival << kSessionBits | session;
}
Arrival arrival_after(Arrival last);

// The nth waiter polls every n * kLookNs, in case the holder and all earlier waiters have died.
constexpr int64_t kLookNs = 10'000'000;
constexpr int64_t kPollNsMax = 500'000'000;
constexpr int64_t kPatienceNs = 50'000'000;
#ifdef CASBOOK_INSTRUMENTED
// Tests of order and wake-ups lengthen these durations, so that no timeout hides a fault.
inline int64_t line_time_factor = 1;
#endif
int64_t line_time(int64_t ns);

// The session slots are followed by a LineBoard, a WaiterLines for each session, an entry
// (AtomicPair) for each session, and the pool. All start as zeros.
struct LineBucket {  // shared by names with the same low hash bits; waiters and releasers write it
  base::AtomicU64 joins;     // +0
  base::AtomicU64 empty_at;  // +8   `joins` before a scan that found no entry of this bucket
  base::AtomicU64 first;     // +16  a hint of the first ticket, which saves a scan
  base::AtomicU64 reach;     // +24  its pooled entries are among so many from its home; only grows
};
constexpr uint32_t kLineBuckets = 256;
struct LineBoard {
  base::AtomicU64 tickets, reserved[7];
  LineBucket buckets[kLineBuckets];  // +64
};
struct WaiterLines {  // written by the waiter, and `event` also by those that wake it
  arena::EventLine event;
  base::AtomicU64 attachment;         // +64
  base::AtomicU64 since_ns, due_ns;   // +72  CLOCK_MONOTONIC; due_ns is its next poll
  base::AtomicU64 owner_id, permits;  // +88  only displayed
  base::AtomicU64 pool_user;  // +104 its pooled entries count only while this is `attachment`
  base::AtomicU64 reserved[2];
};
struct PooledEntry {  // written by the session in its ticket, and `is_called` by those that wake it
  base::AtomicPair entry;
  base::AtomicU64 is_called;          // +16  tells the session which of its lines to look at
  base::AtomicU64 owner_id, permits;  // +24  only displayed
  base::AtomicU64 unlisted;           // +40  the session's waiters in this line without an entry
};
static_assert(sizeof(PooledEntry) == 48 && std::has_unique_object_representations_v<PooledEntry>);
static_assert(sizeof(LineBoard) == 8256 && std::has_unique_object_representations_v<LineBoard>);
static_assert(sizeof(WaiterLines) == 128 && std::has_unique_object_representations_v<WaiterLines>);

constexpr uint64_t line_bytes(uint64_t sessions) {
  return sizeof(LineBoard) + sessions * (sizeof(WaiterLines) + sizeof(base::AtomicPair));
}

class Lines {
 public:
  Lines(const commit::Store& store, const Owners& owners);

  // Returns whether an earlier ticket is waiting (Q1). Costs two loads if the line is empty.
  bool has_earlier(uint64_t hash, Ticket ticket) const {
    return may_have_waiters(hash) && known_first(hash) != ticket &&
           find_first(hash, ticket).count != 0;
  }
  // Wakes the first waiter, after a change that may let it in.
  void call_first(uint64_t hash) const {
    // [line] Forbids: the waiter joins and sees the lease held, the releaser frees it and sees no
    // waiter. The waiter's fence is that of prepare_wait().
    base::full_fence();
    if (may_have_waiters(hash)) call_first_slow(hash);
  }

  struct Waiting {
    uint64_t hash;
    Ticket ticket;
    LeaseWaiter waiter;
    uint32_t count = 1;  // It also stands for waiters that have no entry.
  };
  // Returns the live waiters, sorted by hash and ticket. With a `hash`, it may leave out those of
  // other lines. Writes nothing.
  std::vector<Waiting> list(std::optional<uint64_t> hash = {}) const;

 private:
  friend class Waiter;
  friend class WaitQueues;
  struct Earlier {
    uint32_t count = 0;
    uint32_t session = 0;  // of the first of them
    Ticket ticket = kNoTicket;
    PooledEntry* pooled = nullptr;
  };

  LineBucket& bucket(uint64_t hash) const { return board_->buckets[hash % kLineBuckets]; }
  bool may_have_waiters(uint64_t hash) const {
    // Relaxed: an old `empty_at` costs a scan; `joins` is ordered by the fence of call_first().
    return bucket(hash).joins.load_relaxed() != bucket(hash).empty_at.load_relaxed();
  }
  Ticket known_first(uint64_t hash) const;
  Earlier scan(uint64_t hash, Ticket before) const;
  // Works like scan(), but removes dead or overdue waiters from the head of the line (Q3).
  Earlier find_first(uint64_t hash, Ticket before) const;
  bool is_overdue(uint32_t session) const;
  bool is_gone(uint32_t session, bool is_pooled) const;
  bool call(const Earlier& first) const;
  void call_first_slow(uint64_t hash) const;
  Arrival draw_arrival() const;
  void clear_own_entry(uint32_t session) const;
  void count_join(Ticket ticket, uint64_t hash) const;

  // entry_pool.cc
  PooledEntry& probe_pool(uint64_t hash, uint64_t step) const;
  bool is_pool_user(uint32_t session) const;
  // Returns null if there is no room. A waiter that is not its session's first in the line gets an
  // entry only near the home, so that the first waiters of other sessions always find room.
  PooledEntry* claim_pooled(Ticket ticket, uint64_t hash, bool is_first) const;
  void list_pooled(std::optional<uint64_t> hash, std::vector<Waiting>& into) const;

  const commit::Store& store_;
  const Owners& owners_;
  LineBoard* board_;
  WaiterLines* waiters_;
  base::AtomicPair* entries_;
  std::span<PooledEntry> pool_;
};

// One wait of one session.
class Waiter {
 public:
  Waiter(const Lines& lines, uint32_t session, const AcquireOptions& options);
  ~Waiter() { leave(); }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  Ticket ticket() const { return ticket_; }
  arena::EventLine& event() const { return own_.event; }
  // Joins this line unless the waiter is already in it, and leaves any other line.
  void stand_in(uint64_t hash);
  // Publishes and returns the time of the waiter's next poll, on CLOCK_MONOTONIC.
  int64_t plan_look(int64_t now_ns);

 private:
  void leave();

  const Lines& lines_;
  WaiterLines& own_;
  base::AtomicPair& entry_;
  Ticket ticket_;
  std::optional<uint64_t> hash_;
};

// Returns an attachment's pid for display, or 0 if its slot has been reused.
int64_t pid_of(const arena::Mapping& mapping, arena::AttachmentRef ref);

}  // namespace casbook::lease
