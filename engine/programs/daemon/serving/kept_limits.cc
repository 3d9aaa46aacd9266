#include "daemon/serving/kept_limits.h"

#include "api/plan.h"
#include "shared/event_log.h"

namespace casbook::daemon {

void tell_kept_limits(const Config& config, const arena::Geometry& kept) {
  // As a book created now would have them.
  const auto wanted = api::plan_arena(config.book, config.create, kept.hash_seed);
  const auto usual = api::plan_arena(config.book, {}, kept.hash_seed);
  if (!wanted || !usual) return;
  const auto compare = [&](const char* key, uint64_t arena::Geometry::*limit) {
    const uint64_t asked = wanted->geometry.*limit;
    if (asked == kept.*limit || asked == usual->geometry.*limit) return;
    log_event(Severity::warn, "limit_kept",
              {{"key", key}, {"configured", asked}, {"kept", kept.*limit}});
  };
  compare("arena.accounts", &arena::Geometry::accounts);
  compare("arena.payments", &arena::Geometry::payments);
  compare("arena.leases", &arena::Geometry::leases);
  compare("arena.ledgers", &arena::Geometry::ledgers);
  compare("arena.window", &arena::Geometry::window_ms);
  if (config.create.holds != 0 && wanted->geometry.hold_thousands != kept.hold_thousands)
    log_event(Severity::warn, "limit_kept",
              {{"key", "arena.holds"},
               {"configured", config.create.holds},
               {"kept", arena::holds_of(kept)}});
}

}  // namespace casbook::daemon
