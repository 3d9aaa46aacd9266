// Counters whose numbers are fencing tokens, for the option COUNTER.
//
// 1. A number passes while its counter has it. If the counter has a lock, that must also be held by
//    a grant that is not newer than the number.
// 2. A counter of Redisson has the lock that is in its name. Any other counter has the lock that
//    was taken together with its latest INCR, if any (KeyStep::bind_to_lock).
// 3. A counter takes no more leases than a string does, and leaves nothing behind.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the result of an INCR that finds `view`, and that would return `next` in Redis. A counter
// of Redisson skips the numbers that it may have had before a deletion or a restore.
int64_t choose_next_number(std::string_view key, const KeyView& view, int64_t next);
// Binds the counters that a script or transaction has incremented to its lock, if it has taken
// exactly one. Precondition: the step has done all its other work.
void bind_counters(Call& call);

struct CounterFence {
  bool is_current = false;
  Lease counter{};
  std::optional<Lease> lock{};  // Lease{} if the counter has a lock, and that is free
};

// Returns the grants that a payment must guard. The reads need not be atomic, because the commit
// checks those grants again. Precondition: the call has entered the book.
CounterFence find_counter_fence(const Call& call, std::string_view key, std::string_view number);

}  // namespace casbook::gateway
