#include "maintenance/upkeep/kept_limits.h"

#include "api/plan.h"
#include "base/window.h"
#include "support/event_log.h"

namespace casbook::daemon {

void tell_kept_limits(const Config& config, const arena::Mapping& book) {
  arena::Geometry kept = book.geometry();
  kept.accounts = book.capacity(arena::GrowingTable::accounts);
  kept.ledgers = book.capacity(arena::GrowingTable::ledgers);
  kept.leases = book.capacity(arena::GrowingTable::leases);
  const uint64_t kept_holds = book.capacity(arena::GrowingTable::holds);
  // Round the limits as the creation of a book would.
  const auto wanted = api::plan_arena(config.book, config.create, kept.hash_seed);
  const auto usual = api::plan_arena(config.book, {}, kept.hash_seed);
  if (!wanted || !usual) return;
  const bool may_grow = config.memory_bytes_max != 0;
  const auto compare = [&](const char* key, uint64_t arena::Geometry::*limit, bool grows = false) {
    const uint64_t asked = wanted->geometry.*limit;
    if (asked == kept.*limit || asked == usual->geometry.*limit) return;
    if (grows && asked < kept.*limit) return;
    log_event(Severity::warn, "limit_kept",
              {{"key", key}, {"configured", asked}, {"kept", kept.*limit}});
  };
  compare("arena.accounts", &arena::Geometry::accounts, may_grow);
  compare("arena.payments", &arena::Geometry::payments);
  compare("arena.leases", &arena::Geometry::leases, may_grow);
  compare("arena.ledgers", &arena::Geometry::ledgers, may_grow);
  const std::chrono::milliseconds window(kept.window_ms);
  if (window != config.create.window && config.create.window != CreateOptions{}.window &&
      std::max(window, config.create.window) == kWindowForever)
    log_event(Severity::warn, "limit_kept",
              {{"key", "arena.window"},
               {"configured", base::format_window(config.create.window)},
               {"kept", base::format_window(window)}});
  else
    compare("arena.window", &arena::Geometry::window_ms);
  if (may_grow && config.create.holds <= kept_holds) return;
  if (config.create.holds != 0 && wanted->geometry.hold_thousands != kept.hold_thousands)
    log_event(Severity::warn, "limit_kept",
              {{"key", "arena.holds"}, {"configured", config.create.holds}, {"kept", kept_holds}});
}

}  // namespace casbook::daemon
