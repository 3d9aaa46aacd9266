#include "gateway/limits/holding_count.h"

#include "base/assert.h"
#include "base/clock.h"
#include "book/accounts/hold_table.h"
#include "gateway/keys/key_step.h"
#include "lease/table.h"
#include "log/log_reader.h"

namespace casbook::gateway {

namespace {

// A follower lacks the clock of the deadlines. It goes by the date of the lock's last commit, or by
// the later date of the oldest record in the ring.
bool has_lock_expired(const commit::Store& store, const lease::Slot& slot) {
  if (slot.deadline() == lease::kNever) return false;
  const auto role = static_cast<arena::ReplicaRole>(store.replication().role.load_relaxed());
  if (role != arena::ReplicaRole::following) return slot.deadline() <= base::boot_clock_ns();
  int64_t date_ms = static_cast<int64_t>(slot[lease::kTraits] & lease::kDateMask);
  if (slot.version() != slot.lease().token.value) {
    const uint64_t lsn = std::max(Position{slot.version()}.lsn(), log::log_floor(store));
    log::Record record;
    if (log::fetch(store, lsn, record) != log::Fetch::got) return false;
    date_ms = std::max(date_ms, record.time_ms);
  }
  return base::wall_clock_ms() - date_ms > static_cast<int64_t>(slot[lease::kTtl] / base::kNsPerMs);
}

}  // namespace

uint64_t count_held_locks(const api::Core& core, uint32_t user_tag) {
  CASBOOK_ASSERT(user_tag != 0);
  const lease::Table table(core.store);
  const auto is_own = [user_tag](uint64_t tag) {
    return tag == user_tag || tag == tag_of_companions(user_tag);
  };
  uint64_t keys = 0;
  uint64_t leases = 0;
  lease::Slot slot;
  for (uint64_t i = 0; i < table.count(); ++i) {
    if (!is_own(commit::peek_word(core.store, table.at(i), lease::kCount).value >> 32)) continue;
    slot.read(core.store, nullptr, table.at(i));
    if (!slot.has_holder() || !is_own(slot.user_tag()) || has_lock_expired(core.store, slot))
      continue;
    ++leases;
    keys += slot.user_tag() == user_tag;
  }
  return std::max(keys, leases / kKeyLeasesMax);
}

uint64_t count_open_holds(const api::Core& core, uint32_t user_tag) {
  CASBOOK_ASSERT(user_tag != 0);
  const int64_t age_ms = book::Age(core.store, core.tables).now_ms();
  uint64_t count = 0;
  book::HoldTable(core.store, core.tables).visit_all([&](const book::HoldCell& hold) {
    count += hold.is_open() && hold.user_tag() == user_tag && !hold.is_due(age_ms);
    return true;
  });
  return count;
}

}  // namespace casbook::gateway
