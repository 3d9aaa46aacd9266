// Counters whose numbers are fencing tokens, for the option COUNTER.
//
// 1. A number passes while its counter has it. If the counter has a lock, that must also be held by
//    a grant that is not newer than the number.
// 2. A counter of Redisson has the lock that is in its name. Any other counter has the lock that
//    was taken together with its latest INCR, if any (KeyStep::bind_to_lock).
// 3. A number fails if the counter has come back to it (counter_memory.h).
// 4. A counter takes no more leases than a string does, and leaves nothing behind.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the number to which INCR adds 1. That is `stored`, unless the counter is known to issue
// fencing tokens, and may have had higher numbers before a deletion or a restore.
int64_t skip_used_numbers(const Call& call, std::string_view key, const KeyView& view,
                          int64_t stored);
// Binds the counters that a script or transaction has incremented to its lock, if it has taken
// exactly one. Precondition: the step has done all its other work.
void bind_counters(Call& call);

struct CounterFence {
  bool is_current = false;
  Lease counter{};
  std::optional<Lease> lock{};  // Lease{} if the counter has a lock, and that is free
};

// Returns the grants that a payment must guard. The reads need not be atomic, because the commit
// checks those grants again. From now on, the counter is known to issue fencing tokens.
// Precondition: the call has entered the book, and `number` is a whole number.
CounterFence find_counter_fence(Call& call, std::string_view key, std::string_view number);

}  // namespace casbook::gateway
