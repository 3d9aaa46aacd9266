#include "log/terms.h"

#include "log/durable.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::log {

bool is_in_dropped_tail(const commit::Store& store, Position position) {
  // Relaxed: a stale 0 only delays the answer, and the gate of such a file never moves again.
  const uint64_t undone_lsn = store.mapping().forwarding().undone_lsn.load_relaxed();
  return undone_lsn != 0 && position.lsn() >= undone_lsn && position.term() <= store.control().gate.load_relaxed() >> 1;
}

Standing standing_of(const commit::Store& store, Position position) {
  // [gate] Acquire: the starts of all terms up to it.
  const uint64_t term = store.control().gate.load_acquire() >> 1;
  const auto start_of = [&](uint64_t t) {
    return Position{store.control().term_starts[t % kTermStarts].load_relaxed()};
  };
  if (position.term() == 0 || is_in_dropped_tail(store, position)) return Standing::undone;
  const Position start = start_of(position.term());
  const bool has_begun = start.term() == position.term();
  if (has_begun && position.term() == term)
    return position.lsn() < start.lsn() ? Standing::undone : Standing::held;
  const Ancestry ancestry(store);
  if (ancestry.has_dropped(position)) return Standing::undone;
  if (position.term() > term) {
    // Alone, or within what a majority has of this log, nothing of a later term can be. Beyond that
    // it may: by being applied here, or in place of the tail of a leader that was deposed.
    const uint64_t agreed = std::max(quorum_position(store).lsn(), durable_position(store).lsn());
    const bool may_come = store.mapping().replication().cluster.load_relaxed() != 0 &&
                          position.lsn() >= std::min(agreed + 1, log_end(store));
    return may_come ? Standing::held : Standing::undone;
  }
  // The rounds that a restore skipped have overwritten no start of a term.
  const uint64_t age =
      term - position.term() - kTermStarts * ancestry.count_skipped_rounds(position.term());
  if (has_begun ? position.lsn() < start.lsn() : age < kTermStarts) return Standing::undone;
  if (ancestry.precedes_fork_in_same_term(position)) return Standing::held;
  // The next term that began: some are promised and never opened. Bounded by the terms.
  if (age > kTermStarts) return Standing::unknown;
  uint64_t next = position.term() + 1;
  while (next < term && start_of(next).term() != next) ++next;
  if (start_of(next).term() != next) return Standing::unknown;
  return position.lsn() < start_of(next).lsn() ? Standing::held : Standing::undone;
}

Standing standing_of(const commit::Store& store, uint64_t incarnation, Position position) {
  const Standing standing = standing_of(store, position);
  if (incarnation == 0) return standing;
  if (Ancestry(store).excludes(incarnation, position)) return Standing::undone;
  // Only a restore undoes what was durable.
  return standing == Standing::unknown ? Standing::held : standing;
}

}  // namespace casbook::log
