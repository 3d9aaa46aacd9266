#include "log/incarnations.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "commit/fresh_cells.h"
#include "log/durable.h"

namespace casbook::log {

namespace {

static_assert(commit::units_of(kIncarnationWords) == 1 && kTermMax >> kSkippedTermBits == 0);
// Each incarnation skips at least kTermStarts terms, so only a book that was renumbered can fill
// the table.
static_assert(arena::kIncarnationCells * kTermStarts > kTermMax);

uint64_t derive_first_incarnation(const commit::Store& store) {
  const uint64_t seed = store.mapping().geometry().hash_seed;
  return base::hash_bytes(&seed, sizeof seed) | 1;
}

}  // namespace

bool Fork::has_dropped(Position position) const {
  return position.term() <= last_skipped_term &&
         (position.lsn() > after.lsn() || position.term() > after.term());
}

Ancestry::Ancestry(const commit::Store& store)
    : cells_(store.mapping().cells(arena::CellTable::incarnations)),
      first_id_(derive_first_incarnation(store)) {
  for (uint64_t index = 0; index < cells_.count; ++index) {
    commit::CellImage cell;
    commit::peek_cell(store, cells_.first_unit + index, kIncarnationWords, cell);
    if (cell.value[kIncarnationId] == 0) break;
    const uint64_t start = cell.value[kIncarnationStart];
    restores_.push_back({.id = cell.value[kIncarnationId],
                         .fork = {.after = {cell.value[kIncarnationAfter]},
                                  .last_skipped_term = start % (1 << kSkippedTermBits)},
                         .began = {cell.version},
                         .began_ms = static_cast<int64_t>(start >> kSkippedTermBits)});
  }
}

uint64_t Ancestry::incarnation_of(Position position) const {
  uint64_t id = first_id_;
  for (const Restore& restore : restores_)
    if (restore.began <= position) id = restore.id;
  return id;
}

std::vector<Incarnation> Ancestry::list() const {
  std::vector<Incarnation> all{{.id = first_id_}};
  for (const Restore& restore : restores_)
    all.push_back({.id = restore.id, .after = restore.fork.after, .began_ms = restore.began_ms});
  return all;
}

bool Ancestry::has_dropped(Position position) const {
  return std::ranges::any_of(
      restores_, [&](const Restore& restore) { return restore.fork.has_dropped(position); });
}

bool Ancestry::excludes(uint64_t incarnation, Position position) const {
  return has_dropped(position) || (incarnation != 0 && incarnation != incarnation_of(position));
}

bool Ancestry::precedes_fork_in_same_term(Position position) const {
  return std::ranges::any_of(restores_, [&](const Restore& restore) {
    return position.term() == restore.fork.after.term() && position <= restore.fork.after;
  });
}

uint64_t Ancestry::count_skipped_rounds(uint64_t term) const {
  uint64_t rounds = 0;
  for (const Restore& restore : restores_) {
    const uint64_t parent_term = restore.fork.after.term();
    if (parent_term >= term && restore.fork.last_skipped_term > parent_term)
      rounds += (restore.fork.last_skipped_term - parent_term) / kTermStarts;
  }
  return rounds;
}

bool Ancestry::has_begun_after(Position position) const {
  return was_restored() && restores_.back().began > position;
}

bool Ancestry::plan_next(commit::WriteSet& set, uint64_t id, const Fork& fork,
                         int64_t time_ms) const {
  CASBOOK_ASSERT(id != 0);
  CASBOOK_ASSERT(fork.after.term() <= fork.last_skipped_term && fork.last_skipped_term <= kTermMax);
  if (restores_.size() >= cells_.count) return false;
  const commit::Unit unit = cells_.first_unit + restores_.size();
  const uint64_t start = static_cast<uint64_t>(time_ms) << kSkippedTermBits;
  set.describe(commit::Kind::begin_incarnation, time_ms);
  set.set(unit, kIncarnationId, 0, id, 0);
  set.set(unit, kIncarnationAfter, 0, fork.after.value, 0);
  set.set(unit, kIncarnationStart, 0, start | fork.last_skipped_term, 0);
  return true;
}

uint64_t incarnation_if_settled(const commit::Store& store, Position position) {
  if (is_journaled(store) && position.lsn() > durable_position(store).lsn()) return 0;
  return Ancestry(store).incarnation_of(position);
}

void carry_incarnations(const commit::Store& from, const commit::Store& to) {
  const arena::CellTableExtent old_cells = from.mapping().cells(arena::CellTable::incarnations);
  const arena::CellTableExtent new_cells = to.mapping().cells(arena::CellTable::incarnations);
  CASBOOK_ASSERT(old_cells.count <= new_cells.count);
  for (uint64_t index = 0; index < old_cells.count; ++index) {
    commit::CellImage cell;
    commit::peek_cell(from, old_cells.first_unit + index, kIncarnationWords, cell);
    commit::put_cell(to, new_cells.first_unit + index, cell);
  }
}

}  // namespace casbook::log
