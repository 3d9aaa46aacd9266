// Redisson's counters, whose numbers are fencing tokens for the option COUNTER.
//
// 1. Such a counter follows the wall clock, so it repeats no number after a deletion or a restore.
//    Any other counter can, and is therefore no fence.
// 2. A number passes while its counter has it, and the lock in the counter's name is held by a
//    grant that is not newer than the number.
// 3. A counter takes no more leases than a string does, and leaves nothing behind.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the number to which INCR adds 1. That is `stored`, unless the counter follows the clock.
int64_t skip_used_numbers(std::string_view key, const KeyView& view, int64_t stored);

// Fails with bad_argument if the counter could issue the number again.
// Precondition: `number` is a whole number.
Result<void> check_counter_number(std::string_view key, std::string_view number);

struct CounterFence {
  bool is_current = false;
  Lease counter{};
  Lease
      lock{};  // For a number that is not current, this is the grant that has replaced it, if any.
};

// Returns the grants that a payment must guard. The reads need not be atomic, because the commit
// checks those grants again. Precondition: the call has entered the book.
CounterFence find_counter_fence(const Call& call, std::string_view key, std::string_view number);

}  // namespace casbook::gateway
