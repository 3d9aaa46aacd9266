// Counters whose numbers are fencing tokens, for the option COUNTER.
//
// 1. INCR stamps a counter if its number is higher than all that the key has issued before
//    (counter_marks.h). The stamp is "#" and the name of the lock's lease, if the lock is known.
// 2. A stamped counter is an `owned` key with the stamp in place of its count. The stamp therefore
//    ends with any other change of the value, also in a gateway of release 0.3.
// 3. A number passes if it is stamped, and its lock is held by a grant that is not newer than it.
// 4. A key that the marks do not know passes without a stamp, because release 0.3 wrote neither.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// These three run within a step.
//
// Stores and returns the counter's next number. That is `number`, except that a counter of Redisson
// skips the numbers that it may have issued. Precondition: `view` is what the step has just read.
int64_t issue_number(Call& call, std::string_view key, const KeyView& view, int64_t number);
// Marks the number of a counter without a stamp as issued, before a command changes the counter.
void retire_unstamped_number(Call& call, std::string_view key, const KeyView& view);
// Ties the counters that a script or transaction has stamped to the lock that it has taken.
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
