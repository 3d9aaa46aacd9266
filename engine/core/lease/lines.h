// The lines in which callers wait for leases: first come, first served.
//
// A line is not a linked list. Each session has one entry {ticket, hash of the name}, and a name's
// line consists of the entries with its hash, ordered by ticket. Joining and leaving each take one
// CAS, their linearization point, so a crash cannot break a line. Lines are local to this file and
// are not logged. They decide who tries next, but never who holds a lease.
//
// Q1  A caller is granted a free lease only if it saw no earlier ticket in its line.
// Q2  Each waiter sleeps on an event of its own. A release, and a waiter that leaves, wake only
//     the first. The first also polls every 10 ms, since an expiry or a death raises no event.
// Q3  A caller that finds the first waiter dead, or kPatienceNs late for its next poll, removes its
//     entry. A stopped waiter that resumes joins again with its original ticket.
//
// Crash windows:
// - N1 The entry is written but the join is not counted. It is ignored, or removed by Q3.
// - N2 The waiter is asleep, or has the lease and is still in line. Q3 removes it.
// - N3 The next waiter was not woken after a release or departure. It polls by itself.
#pragma once

#include <vector>

#include "lease/owners.h"

namespace casbook::lease {

// A count of all waits << kSessionBits | session. 54 bits last 570 years at a million a second.
using Ticket = uint64_t;
constexpr Ticket kNoTicket = UINT64_MAX;  // behind every waiter

// The nth waiter polls every n * kLookNs, in case the holder and all earlier waiters have died.
constexpr int64_t kLookNs = 10'000'000;
constexpr int64_t kLookNsMax = 500'000'000;
constexpr int64_t kPatienceNs = 50'000'000;
#ifdef CASBOOK_INSTRUMENTED
// Tests of order and wake-ups lengthen these durations, so that no timeout hides a fault.
inline int64_t line_time_factor = 1;
#endif

// From format 8, the session slots are followed by a LineBoard, a WaiterLines for each session, and
// an entry (AtomicPair) for each session. All start as zeros.
struct LineBucket {  // shared by names with the same low hash bits; waiters and releasers write it
  base::AtomicU64 joins;     // +0
  base::AtomicU64 empty_at;  // +8   `joins` before a scan that found no entry of this bucket
  base::AtomicU64 first;     // +16  a hint of the first ticket, which saves a scan
  base::AtomicU64 reserved;
};
constexpr uint32_t kLineBuckets = 256;
struct LineBoard {
  base::AtomicU64 tickets, reserved[7];
  LineBucket buckets[kLineBuckets];  // +64
};
struct WaiterLines {  // written by the waiter, and `event` also by those that wake it
  arena::EventLine event;
  base::AtomicU64 attachment;                      // +64
  base::AtomicU64 since_ns, due_ns;                // +72  CLOCK_MONOTONIC; due_ns is its next poll
  base::AtomicU64 owner_id, permits, reserved[3];  // +88  only displayed
};
static_assert(sizeof(LineBoard) == 8256 && std::has_unique_object_representations_v<LineBoard>);
static_assert(sizeof(WaiterLines) == 128 && std::has_unique_object_representations_v<WaiterLines>);

constexpr uint64_t line_bytes(uint64_t sessions) {
  return sizeof(LineBoard) + sessions * (sizeof(WaiterLines) + sizeof(base::AtomicPair));
}

class Lines {
 public:
  Lines(const commit::Store& store, const Owners& owners);

  // False in format 7, where every line is empty.
  bool exist() const { return board_ != nullptr; }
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
  };
  // Returns the live waiters, sorted by hash and ticket. Writes nothing.
  std::vector<Waiting> list() const;

 private:
  friend class Waiter;
  struct Earlier {
    uint32_t count = 0;
    uint32_t session = 0;  // of the first of them
    Ticket ticket = kNoTicket;
  };

  LineBucket& bucket(uint64_t hash) const { return board_->buckets[hash % kLineBuckets]; }
  bool may_have_waiters(uint64_t hash) const {
    // Relaxed: an old `empty_at` costs a scan; `joins` is ordered by the fence of call_first().
    return board_ && bucket(hash).joins.load_relaxed() != bucket(hash).empty_at.load_relaxed();
  }
  Ticket known_first(uint64_t hash) const;
  Earlier scan(uint64_t hash, Ticket before) const;
  // Works like scan(), but removes dead or overdue waiters from the head of the line (Q3).
  Earlier find_first(uint64_t hash, Ticket before) const;
  bool is_gone(uint32_t session) const;
  void call_first_slow(uint64_t hash) const;

  const commit::Store& store_;
  const Owners& owners_;
  LineBoard* board_ = nullptr;
  WaiterLines* waiters_ = nullptr;
  base::AtomicPair* entries_ = nullptr;
};

// One wait of one session. Precondition: the lines exist.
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
  void write_entry(base::Pair entry);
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
