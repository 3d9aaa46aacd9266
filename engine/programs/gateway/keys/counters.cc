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

// Returns the leases that may be the counter's lock. Redisson gives "a" and "{a}" the same counter.
std::vector<std::string> list_locks_of_counter(const Call& call, std::string_view key,
                                               const LeaseInfo& counter) {
  std::vector<std::string> locks;
  if (is_redisson_counter(key)) {
    const std::string lock = find_lock_of(key).value_or("");
    locks = {call.client.lease_of(lock), call.client.lease_of("{" + lock + "}")};
  } else if (const auto lock = read_bound_lock(counter.name, counter.value); !lock.empty()) {
    locks.emplace_back(lock);
  }
  // A lock in another slot may be in another group, where the commit cannot guard it.
  if (call.slot && !locks.empty() && slot_of(locks.front()) != slot_of(key)) locks.clear();
  return locks;
}

// A move grants the leases of a slot again in any order, so tokens up to the result say nothing
// about which was first. A result that is too late only overlooks a holder that did not count.
Position find_slot_arrival(const Call& call, std::string_view key) {
  const auto table = slots_of(call.service);
  if (!table || table->state(slot_of(key)).epoch == 0) return {};
  return table->changed_at(slot_of(key));
}

// `token` is the grant that has stored the number.
bool is_repeated_number(const CounterMemory::Counter& known, std::string_view number,
                        Position token, Position slot_arrival) {
  const auto value = parse_integer<int64_t>(number);
  CASBOOK_ASSERT(value);
  if (*value != known.highest) return *value < known.highest;
  return token != known.token && token > slot_arrival;
}

}  // namespace

// A grant through the gateway takes more than a microsecond, so counting does not overtake the
// clock. The numbers stay below 2^53, and thus exact in Lua, until the year 2255.
int64_t skip_used_numbers(const Call& call, std::string_view key, const KeyView& view,
                          int64_t stored) {
  const CounterMemory::Counter* const known = call.service.counted.find(call.client.lease_of(key));
  const int64_t used = known && known->is_fence ? std::max(stored, known->highest) : stored;
  if (!is_redisson_counter(key) || (view.held && used < kClockNumberMin)) return used;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::max<int64_t>(used, now / std::chrono::microseconds(1));
}

void bind_counters(Call& call) {
  CASBOOK_ASSERT(call.step);
  const std::map<std::string, int64_t>& counters = call.changes->incremented_keys;
  if (counters.empty()) return;
  std::vector<std::string> locks;
  for (const std::string& key : call.changes->keys_set_if_free) {
    const auto view = call.step->read(key);
    if (view && time_left(*view) != kNoEnd && !counters.contains(key))
      locks.push_back(call.client.lease_of(key));
  }
  if (locks.size() != 1) return;
  for (const auto& [key, number] : counters)
    if (!is_redisson_counter(key)) call.step->bind_to_lock(key, locks.front());
}

CounterFence find_counter_fence(Call& call, std::string_view key, std::string_view number) {
  CASBOOK_ASSERT(call.file);
  const std::string lease = call.client.lease_of(key);
  CounterMemory::Counter* const known = call.service.counted.find(lease);
  // A user that can only read the key must not change how it counts.
  if (known && has_right_over_key(call.user(), Right::lease, key)) known->is_fence = true;
  const LeaseInfo counter = find_live_holder(call, lease);
  const Position arrival = find_slot_arrival(call, key);
  if (!has_counter_value(counter, number) ||
      (known && is_repeated_number(*known, number, counter.lease.token, arrival)))
    return {false, counter.lease};
  const std::vector<std::string> locks = list_locks_of_counter(call, key, counter);
  if (locks.empty()) return {true, counter.lease};
  const Position token_max = std::max(counter.lease.token, arrival);
  Lease successor{};
  for (const std::string& name : locks) {
    const LeaseInfo lock = find_live_holder(call, name);
    if (lock.name.empty()) continue;
    if (lock.lease.token <= token_max) return {true, counter.lease, lock.lease};
    successor = lock.lease;
  }
  return {false, counter.lease, successor};
}

}  // namespace casbook::gateway
