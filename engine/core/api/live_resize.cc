#include "api/live_resize.h"

#include <time.h>

#include "base/assert.h"
#include "base/sleep.h"
#include "log/growth.h"
#include "log/incarnations.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::api {

namespace {

constexpr uint64_t kResizeWaitNsMax = std::chrono::nanoseconds(kResizeWaitMax).count();

}  // namespace

void announce_resize(const commit::Store& store) {
  CASBOOK_ASSERT(!store.is_replicated());
  const auto now_ns = static_cast<uint64_t>(base::monotonic_ns());
  store.replication().resize_until_ns.store_relaxed(now_ns + kResizeWaitNsMax);
}

void announce_service(const commit::Store& store) {
  base::AtomicU64& word = store.replication().resize_until_ns;
  if (word.load_relaxed() != 0) word.store_relaxed(0);
}

bool is_being_resized(const Core& core) {
  if (!core.has_resize_announced()) return false;
  const uint64_t until_ns = core.store.replication().resize_until_ns.load_relaxed();
  // A time in the past wraps around. One too far ahead is of a daemon in another time namespace.
  return until_ns - static_cast<uint64_t>(base::monotonic_ns()) <= kResizeWaitNsMax;
}

bool can_accounts_grow(const Core& core) {
  return log::is_growth_offered(core.store, arena::GrowingTable::accounts) &&
         check_level(core, Level::durable);
}

void nap_for_resize() { base::sleep_ns(base::kNsPerMs); }

bool is_continuation(const Core& old, const Core& next) {
  const Position last = log::last_position(old.store);
  if (old.mapping->geometry().hash_seed != next.mapping->geometry().hash_seed ||
      last.lsn() >= log::log_end(next.store))
    return false;
  const uint64_t incarnation = log::Ancestry(old.store).incarnation_of(last);
  return log::standing_of(next.store, incarnation, last) == log::Standing::held;
}

}  // namespace casbook::api
