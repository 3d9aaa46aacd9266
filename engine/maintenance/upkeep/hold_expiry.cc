#include "maintenance/upkeep/hold_expiry.h"

#include "base/clock.h"
#include "book/pay/holds.h"
#include "maintenance/host/own_session.h"
#include "maintenance/upkeep/clock_watch.h"

namespace casbook::daemon {

void HoldExpiry::look() {
  due_.follow(kCellsPerScan);
  const int64_t age_ms = book::Age(core_.store, core_.tables).now_ms();
  if (due_.may_have_due(age_ms)) expire_due(age_ms);
}

void HoldExpiry::expire_due(int64_t age_ms) {
  commit_in_own_session(core_, [&](log::LogWriter& writer) {
    book::Age age(core_.store, core_.tables);
    book::Holds holds(writer, core_.tables, age);
    const int64_t durable_ms = age.durable_ms();
    const int64_t ticked_ms = age.ticked_ms();
    const int64_t begun_ns = base::monotonic_ns();
    bool needs_tick = false;
    due_.visit_due(age_ms, [&](const book::HoldCell& hold) {
      needs_tick |= !hold.is_due(ticked_ms);
      // Whatever has kept the hold from ending, such as a move of its slot, the next look tries
      // again.
      if (hold.is_due(durable_ms)) (void)holds.expire_if_due(hold.index, durable_ms);
      return base::monotonic_ns() - begun_ns < kScanBudgetNs;
    });
    if (!needs_tick || begun_ns < next_tick_ns_) return;
    next_tick_ns_ = begun_ns + kTickGapNs;
    age.tick_now(writer, read_host_clock());
  });
}

}  // namespace casbook::daemon
