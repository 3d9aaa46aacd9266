#include "gateway/keys/counters.h"

#include <casbook/slots.h>

#include "gateway/cluster/routing.h"
#include "gateway/keys/key_access.h"

namespace casbook::gateway {

namespace {

// The clock passed this many microseconds in 2001. A lower counter was begun by release 0.3 or by
// SET, and keeps counting by one, because its user may store the numbers in 32 bits.
constexpr int64_t kClockNumberMin = 1'000'000'000'000'000;

// Returns an empty LeaseInfo if the lease is free or has expired.
LeaseInfo find_live_holder(const Call& call, std::string_view lease) {
  for (LeaseInfo& holder : call.file->book().lease_holders(lease))
    if (holder.remaining.count() > 0) return std::move(holder);
  return {};
}

// A number is short, so the key's own lease has all of it.
bool has_counter_value(const LeaseInfo& holder, std::string_view number) {
  if (!is_encoded(holder.value)) return holder.value == number;
  const auto read_nothing = [](const std::string&) { return std::string(); };
  return decode_key(holder.name, holder.value, false, read_nothing).value == number;
}

// A move grants the leases of a slot again in any order, so tokens up to the result say nothing
// about which was first. A result that is too late only overlooks a holder that did not count.
Position find_slot_arrival(const Call& call, std::string_view key) {
  const auto table = slots_of(call.service);
  if (!table || table->state(slot_of(key)).epoch == 0) return {};
  return table->changed_at(slot_of(key));
}

}  // namespace

// A grant through the gateway takes more than a microsecond, so counting does not overtake the
// clock. The numbers stay below 2^53, and thus exact in Lua, until the year 2255.
int64_t skip_used_numbers(std::string_view key, const KeyView& view, int64_t stored) {
  if (!is_redisson_counter(key) || (view.held && stored < kClockNumberMin)) return stored;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::max<int64_t>(stored, now / std::chrono::microseconds(1));
}

Result<void> check_counter_number(std::string_view key, std::string_view number) {
  if (!is_redisson_counter(key))
    return base::bad_argument("COUNTER: the numbers of " + base::quoted(key) +
                              " can repeat. Take the lock with CASBOOK.ACQUIRE, and pass its token "
                              "in GUARD");
  if (parse_integer<int64_t>(number) >= kClockNumberMin) return {};
  return base::bad_argument("COUNTER: the number " + std::string(number) +
                            " can repeat. Delete the key " + base::quoted(key) +
                            " and lock again, so that the counter follows the clock");
}

CounterFence find_counter_fence(const Call& call, std::string_view key, std::string_view number) {
  CASBOOK_ASSERT(call.file);
  const LeaseInfo counter = find_live_holder(call, call.client.lease_of(key));
  if (!has_counter_value(counter, number)) return {false, counter.lease, counter.lease};
  const Position token_max = std::max(counter.lease.token, find_slot_arrival(call, key));
  const std::string name = find_lock_of(key).value_or("");
  Lease successor{};
  // Redisson gives "a" and "{a}" the same counter.
  for (const std::string& lock_key : {name, "{" + name + "}"}) {
    // A lock in another slot may be in another group, where the commit cannot guard it.
    if (call.slot && slot_of(lock_key) != slot_of(key)) continue;
    const LeaseInfo lock = find_live_holder(call, call.client.lease_of(lock_key));
    if (lock.name.empty()) continue;
    if (lock.lease.token <= token_max) return {true, counter.lease, lock.lease};
    successor = lock.lease;
  }
  return {false, counter.lease, successor};
}

}  // namespace casbook::gateway
