#include "daemon/cluster/journal_repair.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "daemon/serving/build_arena.h"
#include "journal/entry_scan.h"

namespace casbook::daemon {

namespace {

journal::OwnLog bound_own_log(const journal::LogRemains& remains,
                              const journal::JournalState& state) {
  const uint64_t term = std::max(state.reserved_term, remains.last_term);
  const bool is_end_lost = remains.last_index == UINT64_MAX;
  return {.last_index = remains.last_index,
          .last_term = is_end_lost ? term : remains.last_term,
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
  const auto repaired = mend_or_replace(peers);
  if (peers.must_stop()) return Code::wait_cancelled;
  // An installation that has failed halfway is finished before anything else is tried.
  const auto is_finished = journal::finish_installation(*storage_);
  if (!is_finished) return is_finished.error();
  if (!repaired && !*is_finished) return std::optional(repaired.error());
  if (auto found = find_obstacle(); !found) return found.error();
  return std::optional<Error>();
}

const Error& JournalRepair::damage() const {
  CASBOOK_ASSERT(!is_done());
  return damage_->error;
}

// Finds damage in the log, or else the lack of a checkpoint from which the log continues.
Result<void> JournalRepair::find_obstacle() {
  const auto damage = journal::find_damage(*storage_, journal_id_);
  if (!damage) return damage.error();
  damage_ = *damage;
  if (damage_) return {};
  const auto source = find_source(*storage_, journal_id_, book_, kWholeJournal);
  if (!source && journal::is_damage(source.error().code))
    damage_ = journal::JournalDamage{source.error()};
  return {};
}

// An entry that is damaged again after it was mended needs another place on the disk.
Result<void> JournalRepair::mend_or_replace(const RepairPeers& peers) {
  const std::optional<journal::JournalEnd>& after = damage_->after;
  if (!after || after->index < mended_index_ ||
      !mend_entry_from_peers(peers, *storage_, journal_id_, *after))
    return replace_journal(peers, own_);
  mended_index_ = after->index + 1;
  return {};
}

}  // namespace casbook::daemon
