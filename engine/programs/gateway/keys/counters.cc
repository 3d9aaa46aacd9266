#include "gateway/keys/counters.h"

#include <casbook/slots.h>

#include "gateway/keys/counter_marks.h"
#include "gateway/keys/key_access.h"
#include "log/incarnations.h"

namespace casbook::gateway {

namespace {

constexpr char kStampMark = '#';

// A restore also sets the marks back, but it skips terms. Each term stands for 2^36 numbers, which
// last for 21 years at 100 a second. With 15 bits of term, a number is still exact in Lua.
int64_t find_highest_before_restore(const Call& call) {
  const Call& request = call.request ? *call.request : call;
  const log::Ancestry ancestry(request.file->core().store);
  if (!ancestry.was_restored()) return INT64_MIN;
  return static_cast<int64_t>(ancestry.restored_at().term() << 36);
}

// A lock is the first granted key with a TTL, or else the first granted key.
std::string choose_granted_lock(Call& call) {
  std::string first;
  for (const std::string& key : call.changes->granted_keys) {
    const auto view = call.step->read(key);
    if (!view || !view->held) continue;
    if (time_left(*view) != kNoEnd) return call.client.lease_of(key);
    if (first.empty()) first = call.client.lease_of(key);
  }
  return first;
}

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

// The locks "a" and "{a}" have the same counter.
LeaseInfo find_redisson_lock(const Call& call, std::string_view counter) {
  const std::string key = find_lock_of(counter).value_or("");
  LeaseInfo lock = find_live_holder(call, call.client.lease_of(key));
  if (lock.name.empty()) lock = find_live_holder(call, call.client.lease_of("{" + key + "}"));
  return lock;
}

}  // namespace

int64_t issue_number(Call& call, std::string_view key, const KeyView& view, int64_t number) {
  CASBOOK_ASSERT(call.step && !view.native);
  const std::string lease = call.client.lease_of(key);
  CounterMarks marks = call.step->read_marks(key);
  std::string stamp = view.type == KeyType::owned ? call.step->read_stamp(key) : "";
  // A stamped counter is at its own highest number, whatever the others in its slot have reached.
  int64_t highest = number - 1;
  if (!stamp.starts_with(kStampMark)) {
    stamp = kStampMark;
    highest = marks.find_highest(lease).value_or(highest);
  }
  if (is_redisson_counter(key) && highest != INT64_MAX)
    number = std::max({number, highest + 1, find_highest_before_restore(call) + 1});
  const bool is_new = number > highest;
  grant_key(call, key, is_new ? KeyType::owned : KeyType::string, std::to_string(number),
            time_left(view));
  if (!is_new) return number;
  marks.add(lease, number);
  call.step->set_marks(key, marks);
  call.step->set_stamp(key, stamp);
  call.changes->stamped_keys.emplace(key);
  return number;
}

void retire_unstamped_number(Call& call, std::string_view key, const KeyView& view) {
  CASBOOK_ASSERT(call.step);
  const auto number = parse_integer<int64_t>(view.value);
  if (!number || view.type != KeyType::string) return;
  CounterMarks marks = call.step->read_marks(key);
  marks.add(call.client.lease_of(key), *number);
  call.step->set_marks(key, marks);
}

void bind_counters(Call& call) {
  CASBOOK_ASSERT(call.step);
  if (call.changes->stamped_keys.empty()) return;
  const std::string lock = choose_granted_lock(call);
  if (lock.empty()) return;  // A re-entry keeps the lock of the previous stamp.
  for (const std::string& key : call.changes->stamped_keys)
    if (call.step->read_stamp(key).starts_with(kStampMark))
      call.step->set_stamp(key, kStampMark + lock);
}

CounterFence find_counter_fence(const Call& call, std::string_view key, std::string_view number) {
  CASBOOK_ASSERT(call.file);
  const LeaseInfo counter = find_live_holder(call, call.client.lease_of(key));
  CounterFence fence{.counter = counter.lease};
  if (!has_counter_value(counter, number)) return fence;
  // A move of the slot grants each lease again by itself, and so ends the number as it ends a
  // token.
  const LeaseInfo stamp = find_live_holder(call, name_count(counter.name));
  const bool is_stamped =
      stamp.value.starts_with(kStampMark) && stamp.lease.token == counter.lease.token;
  if (!is_stamped) {
    const auto marks = CounterMarks::decode(find_live_holder(call, name_marks(key)).value);
    if (marks.find_highest(counter.name)) return fence;
  }
  const bool is_bound = is_stamped && stamp.value.size() > 1;
  if (!is_bound && !is_redisson_counter(key)) return {true, counter.lease};
  const LeaseInfo lock =
      is_bound ? find_live_holder(call, stamp.value.substr(1)) : find_redisson_lock(call, key);
  // A lock in another slot might get another holder in another group before the commit.
  const bool is_held = !lock.name.empty() && (!call.slot || slot_of(lock.name) == slot_of(key));
  return {is_held && lock.lease.token <= counter.lease.token, counter.lease, lock.lease};
}

}  // namespace casbook::gateway
