#include "daemon/cluster/journal_repair.h"

#include <algorithm>
#include <utility>

#include "arena/bad_block.h"
#include "base/assert.h"
#include "daemon/cluster/torn_tail.h"
#include "journal/entry_scan.h"
#include "journal/tail_cut.h"
#include "maintenance/rebuild/build_arena.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

journal::OwnLog bound_own_log(const journal::LogRemains& remains,
                              const journal::JournalState& state) {
  const uint64_t term = std::max(state.reserved_term, remains.last_term);
  const bool is_end_lost = remains.last_index == UINT64_MAX;
  return {.last_index = remains.last_index,
          .last_term = is_end_lost || remains.may_have_later_term ? term : remains.last_term,
          .current_term = term};
}

}  // namespace

JournalRepair::JournalRepair(journal::Storage& storage, uint64_t journal_id,
                             arena::CreateRequest book)
    : storage_(&storage), journal_id_(journal_id), book_(std::move(book)) {}

Result<std::optional<JournalRepair>> JournalRepair::begin(journal::Storage& storage,
                                                          const journal::JournalState& state,
                                                          const arena::CreateRequest& book) {
  CASBOOK_ASSERT(state.journal_id != 0 && state.cluster != 0);
  JournalRepair repair(storage, state.journal_id, book);
  if (auto found = repair.find_obstacle(); !found) return found.error();
  if (repair.is_done()) return std::optional<JournalRepair>();
  const auto remains = journal::survey_remains(storage, state.journal_id);
  if (!remains) return remains.error();
  const auto shape = remains->shape ? *remains->shape : journal::shape_of(book);
  if (!shape) return shape.error();
  repair.shape_ = *shape;
  repair.own_ = bound_own_log(*remains, state);
  return std::optional(std::move(repair));
}

Result<std::optional<Error>> JournalRepair::run_round(const RepairPeers& peers) {
  CASBOOK_ASSERT(!is_done());
  const auto repaired = is_at_torn_tail() ? settle_torn_tail(peers) : mend_or_replace(peers);
  if (peers.must_stop()) return Code::wait_cancelled;
  // An installation that has failed halfway is finished before anything else is tried.
  const auto is_finished = journal::finish_installation(*storage_);
  if (!is_finished) return is_finished.error();
  const bool is_changed = repaired || *is_finished;
  if (is_changed || arena::is_bad_block(damage_->error))
    if (auto found = find_obstacle(); !found) return found.error();
  return is_changed || is_done() ? std::nullopt : std::optional(repaired.error());
}

const Error& JournalRepair::damage() const {
  CASBOOK_ASSERT(!is_done());
  return damage_->error;
}

// Finds damage in the log, or else the lack of a checkpoint from which the log continues.
Result<void> JournalRepair::find_obstacle() {
  const bool was_at_torn_tail = is_at_torn_tail();
  const auto damage = journal::find_damage(*storage_, journal_id_, {.reports_torn_tail = true});
  if (!damage) return damage.error();
  damage_ = *damage;
  // A torn write gives no reason to verify the checkpoints, which the start does anyway.
  if (damage_ || was_at_torn_tail) return {};
  const auto source = find_source(*storage_, journal_id_, book_, kWholeJournal);
  if (!source && journal::is_damage(source.error().code))
    damage_ = journal::JournalDamage{source.error()};
  return {};
}

// An entry that is damaged again after it was mended needs another place on the disk.
Result<void> JournalRepair::mend(const RepairPeers& peers) {
  const std::optional<journal::JournalEnd>& after = damage_->after;
  if (!after || after->index < mended_index_) return damage_->error;
  auto mended = mend_entry_from_peers(peers, *storage_, journal_id_, *after);
  if (mended) mended_index_ = after->index + 1;
  return mended;
}

Result<void> JournalRepair::mend_or_replace(const RepairPeers& peers) {
  return mend(peers) ? Result<void>() : replace_journal(peers, own_);
}

// The verdict comes first, so that a host which starts meanwhile causes no needless copy.
Result<void> JournalRepair::settle_torn_tail(const RepairPeers& peers) {
  const journal::JournalEnd& after = *damage_->after;
  const TornTail tail{.after = after,
                      .term = journal::read_term_after(*storage_, journal_id_, after),
                      .own = own_,
                      .has_bad_block = arena::is_bad_block(damage_->error)};
  const TailVerdict verdict = judge_torn_tail(peers, *storage_, tail);
  using Action = TailVerdict::Action;
  if (auto mended = mend(peers); mended || verdict.action == Action::wait) return mended;
  if (verdict.action == Action::replace || after.index < mended_index_)
    return replace_journal(peers, own_);
  if (verdict.action == Action::overwrite) {
    const raft::LogEntry& entry = verdict.entry;
    const auto fits = journal::overwrite_torn_entry(*storage_, journal_id_, after,
                                                    {.count = entry.count,
                                                     .term = static_cast<uint16_t>(entry.term),
                                                     .type = entry.type,
                                                     .body = entry.body});
    if (!fits) return fits.error();
    // An entry that does not fit into the segment cannot be the one that was written there.
    if (*fits) {
      mended_index_ = entry.index;
      log_event(Severity::warn, "entry_repaired", {{"index", entry.index}});
      return {};
    }
  }
  journal::TailCut cut;
  cut.segment = after.segment;
  cut.offset = after.offset;
  if (auto done = journal::cut_tail(*storage_, cut); !done) return done;
  has_cut_tail_ = true;
  log_event(Severity::warn, "torn_tail_cut", {{"index", after.index + 1}});
  return {};
}

}  // namespace casbook::daemon
