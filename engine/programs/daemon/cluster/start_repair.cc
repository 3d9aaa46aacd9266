#include "daemon/cluster/start_repair.h"

#include "daemon/cluster/journal_repair.h"
#include "maintenance/host/troubles.h"
#include "maintenance/rebuild/hosted_arena.h"
#include "maintenance/rebuild/opening.h"
#include "support/service_manager.h"

namespace casbook::daemon {

namespace {

constexpr long kRepairPauseStepNs = 250'000'000;
constexpr uint32_t kRepairPauseStepsMax = 20;

// Each failure makes the pause longer. Returns false if the daemon is told to stop.
bool pause_after(uint32_t failures, const StopSignal& stop) {
  for (uint32_t step = 0; step < std::min(failures, kRepairPauseStepsMax); ++step)
    if (stop.has_come_within(kRepairPauseStepNs)) return false;
  return true;
}

void report_waiting(const Error& damage, const Error& answers) {
  raise_trouble({.name = "repair_waiting",
                 .text = "the journal is damaged, and no other host can repair it yet. This host "
                         "does not vote until then. Start the other hosts, or see 'A damaged disk' "
                         "in runbook.md. The damage is: " +
                         damage.detail},
                {{"answers", answers.detail}});
}

}  // namespace

Result<Left> repair_journal(const Config& config, journal::Storage& storage,
                            const transport::ClusterKeys& keys, const StopSignal& stop,
                            const Error& cause) {
  if (!journal::is_damage(cause.code)) return cause;
  const auto state = journal::read_state(storage);
  const auto book = plan_group_book(config);
  if (!state || !book || state->cluster == 0 || !expect_journal_of(config.cluster, storage, *state))
    return cause;
  auto begun = JournalRepair::begin(storage, *state, *book);
  if (!begun || !*begun) return cause;
  JournalRepair& repair = **begun;
  CatchUp catch_up(config.cluster, config.journal.segment_bytes, keys,
                   {&storage, *state, repair.shape(), digest_of(repair.shape())});
  bool is_told_to_stop = false;
  const auto must_stop = [&] { return is_told_to_stop |= stop.has_come_within(0); };
  if (catch_up.address_peers(must_stop).empty() && !repair.is_at_torn_tail()) return cause;
  if (auto serving = catch_up.serve({}); !serving) return serving.error();
  notify_ready();  // it may wait for an operator, and must not hold up the boot
  notify_status("repairing the journal from the other hosts");
  log_event(Severity::warn, "repair_begun", {{"error", repair.damage().message()}});
  uint32_t failures = 0;
  // Each round repairs something, or waits for the other hosts.
  while (!repair.is_done()) {
    const auto refusals = repair.run_round(address_repair_peers(catch_up, must_stop));
    if (is_told_to_stop) return Left::stopped;
    if (!refusals) return refusals.error();
    if (!*refusals) continue;
    report_waiting(repair.damage(), **refusals);
    if (!pause_after(++failures, stop)) return Left::stopped;
  }
  clear_trouble("repair_waiting");
  return Left::to_reopen;
}

}  // namespace casbook::daemon
