// The lines in which callers wait for leases: first come, first served.
//
// A line is no list. Each session has one entry {ticket, hash of the name}; the line of a name is
// the entries with its hash, in the order of their tickets. So joining and leaving are one CAS
// each, their linearization points, and a crash leaves no link broken. Lines are of this host and
// this file, outside the log: they decide who tries next, never who holds a lease.
//
// Q1  A caller is granted a free lease only if it saw no earlier ticket in its line.
// Q2  Each waiter sleeps on an event of its own. A release, and a waiter that leaves, wake the
//     first alone. The first also looks every 10 ms, since an expiry or a death raises no event.
// Q3  A caller that finds the first waiter dead, or kPatienceNs late for its next look, removes its
//     entry. A stopped waiter that goes on joins again with the ticket that it had.
//
// Crash windows: N1 entry written, join not counted: unseen, or removed by Q3. N2 asleep, or
// granted and still in line: Q3. N3 released or left, the next not woken: it looks by itself.
#pragma once

#include <vector>

#include "lease/owners.h"

namespace casbook::lease {

// A count of all waits << kSessionBits | session. 54 bits last 570 years at a million a second.
using Ticket = uint64_t;
constexpr Ticket kNoTicket = UINT64_MAX;  // behind every waiter

constexpr int64_t kLookNs = 10'000'000;      // the nth in line looks every n times this,
constexpr int64_t kLookNsMax = 500'000'000;  // in case the holder and all before it died together
constexpr int64_t kPatienceNs = 50'000'000;
#ifdef CASBOOK_INSTRUMENTED
// Tests of order and of wake-ups stretch these three, so that nothing happens by a time-out.
inline int64_t line_time_factor = 1;
#endif

// Behind the session slots, in format 8: a LineBoard, a WaiterLines for each session, an entry
// (AtomicPair) for each session. All zero at first.
struct LineBucket {          // of the names whose hashes end alike. Writers: waiters, releasers
  base::AtomicU64 joins;     // +0
  base::AtomicU64 empty_at;  // +8   `joins` before a scan that found no entry of this bucket
  base::AtomicU64 first;     // +16  a ticket that found itself first: spares the scan
  base::AtomicU64 reserved;
};
constexpr uint32_t kLineBuckets = 256;
struct LineBoard {
  base::AtomicU64 tickets, reserved[7];
  LineBucket buckets[kLineBuckets];  // +64
};
struct WaiterLines {  // writer: the waiter; the event also its wakers
  arena::EventLine event;
  base::AtomicU64 attachment;                      // +64
  base::AtomicU64 since_ns, due_ns;                // +72  CLOCK_MONOTONIC; due: its next look
  base::AtomicU64 owner_id, permits, reserved[3];  // +88  for people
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
  // Q1. Two loads while the line is empty.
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
  // Returns the waiters that live, by hash and ticket. Writes nothing.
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
  // As scan(), after Q3.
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
  // Joins this line unless it stands there, and leaves any other.
  void stand_in(uint64_t hash);
  // Returns when it has to look again, on CLOCK_MONOTONIC, and promises that to the others.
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

// Returns the pid of an attachment, for people; 0: its slot has been given on.
int64_t pid_of(const arena::Mapping& mapping, arena::AttachmentRef ref);

}  // namespace casbook::lease
