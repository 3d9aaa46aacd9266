#include "daemon/cluster/start_repair.h"

#include "daemon/cluster/hosted_arena.h"
#include "daemon/cluster/peer_repair.h"
#include "daemon/runtime/troubles.h"
#include "daemon/serving/opening.h"
#include "journal/entry_mending.h"
#include "journal/entry_scan.h"
#include "shared/service_manager.h"

namespace casbook::daemon {

namespace {

constexpr long kRepairPauseStepNs = 250'000'000;
constexpr uint32_t kRepairPauseStepsMax = 20;

// Returns damage in the log, or else the lack of a checkpoint from which the log continues.
Result<std::optional<journal::JournalDamage>> find_obstacle(const journal::Storage& storage,
                                                            uint64_t journal_id,
                                                            const arena::CreateRequest& book) {
  auto damage = journal::find_damage(storage, journal_id);
  if (!damage || *damage) return damage;
  const auto source = find_source(storage, journal_id, book, kWholeJournal);
  if (source || !journal::is_damage(source.error().code)) return damage;
  return std::optional(journal::JournalDamage{source.error()});
}

journal::OwnLog bound_own_log(const journal::LogRemains& remains,
                              const journal::JournalState& state) {
  const uint64_t term = std::max(state.reserved_term, remains.last_term);
  const bool is_end_lost = remains.last_index == UINT64_MAX;
  return {.last_index = remains.last_index,
          .last_term = is_end_lost ? term : remains.last_term,
          .current_term = term};
}

// An entry that is damaged again after it was mended needs another place on the disk.
Result<void> repair_once(CatchUp& catch_up, const journal::JournalDamage& damage,
                         const journal::OwnLog& own, uint64_t& mended_index,
                         const std::function<bool()>& must_stop) {
  if (!damage.after || damage.after->index < mended_index ||
      !offer_peer_repairs(catch_up).mend_entry(*damage.after, must_stop))
    return replace_journal(catch_up, own, must_stop);
  mended_index = damage.after->index + 1;
  return {};
}

// Each failure makes the pause longer. Returns false if the daemon is told to stop.
bool pause_after(uint32_t failures, const StopSignal& stop) {
  for (uint32_t step = 0; step < std::min(failures, kRepairPauseStepsMax); ++step)
    if (stop.has_come_within(kRepairPauseStepNs)) return false;
  return true;
}

void report_waiting(const journal::JournalDamage& damage, const Error& answers) {
  raise_trouble({.name = "repair_waiting",
                 .text = "the journal is damaged, and no other host can repair it yet. This host "
                         "does not vote until then. Start the other hosts, or see 'A damaged disk' "
                         "in runbook.md. The damage is: " +
                         damage.error.detail},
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
  auto damage = find_obstacle(storage, state->journal_id, *book);
  const auto remains = journal::survey_remains(storage, state->journal_id);
  if (!damage || !*damage || !remains) return cause;
  const auto shape = remains->shape ? *remains->shape : journal::shape_of(*book);
  if (!shape) return cause;
  CatchUp catch_up(config.cluster, config.journal.segment_bytes, keys,
                   {&storage, *state, *shape, digest_of(*shape)});
  bool is_told_to_stop = false;
  const auto must_stop = [&] { return is_told_to_stop |= stop.has_come_within(0); };
  if (catch_up.address_peers(must_stop).empty()) return cause;
  if (auto serving = catch_up.serve({}); !serving) return serving.error();
  notify_ready();  // it may wait for an operator, and must not hold up the boot
  notify_status("repairing the journal from the other hosts");
  log_event(Severity::warn, "repair_begun", {{"error", (*damage)->error.message()}});
  const journal::OwnLog own = bound_own_log(*remains, *state);
  uint64_t mended_index = 0;
  uint32_t failures = 0;
  // Each round repairs something, or waits for the other hosts.
  while (damage && *damage) {
    const auto repaired = repair_once(catch_up, **damage, own, mended_index, must_stop);
    if (is_told_to_stop) return Left::stopped;
    // An installation that has failed halfway is finished before anything else is tried.
    const auto is_finished = journal::finish_installation(storage);
    if (!is_finished) return is_finished.error();
    if (!repaired && !*is_finished) {
      report_waiting(**damage, repaired.error());
      if (!pause_after(++failures, stop)) return Left::stopped;
      continue;
    }
    damage = find_obstacle(storage, state->journal_id, *book);
  }
  if (!damage) return damage.error();
  clear_trouble("repair_waiting");
  return Left::to_reopen;
}

}  // namespace casbook::daemon
