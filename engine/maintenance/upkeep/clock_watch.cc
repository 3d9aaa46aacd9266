#include "maintenance/upkeep/clock_watch.h"

#include <cstdlib>

#include <sys/timex.h>

#include "base/clock.h"
#include "maintenance/host/own_session.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

book::HostClock read_host_clock() {
  timex state{};
  const bool is_told = adjtimex(&state) != -1;
  if (!is_told)
    raise_trouble({.name = "clock_state_unknown",
                   .severity = Severity::warn,
                   .text =
                       "the daemon may not ask whether the clock is synchronised, so the downtime "
                       "of a reboot does not count towards the TTL of holds. Allow the system "
                       "calls adjtimex and clock_adjtime, and do not set ProtectClock"});
  return {base::wall_clock_ms(), is_told && (state.status & STA_UNSYNC) == 0};
}

void ClockWatch::look(const api::Core& core, bool may_commit) {
  const int64_t now_ns = base::monotonic_ns();
  book::Age age(core.store, core.tables);
  // Notes when this host first saw the last tick. A follower counts from then when it is elected.
  (void)age.now_ms();
  if (now_ns < next_check_ns_) return;
  next_check_ns_ = now_ns + kLookNs;
  const book::HostClock clock = read_host_clock();
  tell(age.clock_ahead_ms(clock.date_ms), clock.is_synchronised);
  if (!may_commit || now_ns < next_tick_ns_) return;
  next_tick_ns_ = now_ns + kTickNs;
  commit_in_own_session(core, [&](log::LogWriter& writer) { age.tick(writer, clock); });
}

void ClockWatch::tell(int64_t ahead_ms, bool is_synchronised) {
  if (std::abs(ahead_ms) > book::kDateToleranceMs)
    raise_trouble(
        {.name = "clock_disagrees",
         .severity = Severity::warn,
         .text = "the wall clock differs from the time that the book expects. No payment ID "
                 "expires early because of this. Check this host's clock (timedatectl)"},
        {{"ahead_ms", ahead_ms}, {"synchronised", is_synchronised ? 1 : 0}});
  else if (clear_trouble("clock_disagrees"))
    log_event(Severity::info, "clock_agrees");
}

}  // namespace casbook::daemon
