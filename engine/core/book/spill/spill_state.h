// Spilling: a served book moves payment IDs, ended holds and refunded sums from its tables into
// runs on disk. README.md in this folder has the protocol and the reasons for it.
//
// Two words in cell 0 of the table of holds are the replicated state:
//
//   kSpillBegun  counts the spills. Its version is the position that the newest one goes up to
//   kSpilled     everything up to this position is in the runs of every host that has this word,
//                and may be evicted from the tables
//
// LINEARIZATION POINT of a hand-over: the claim of the commit that raises kSpilled.
#pragma once

#include "book/layout.h"
#include "log/log_writer.h"

namespace casbook::book {

struct SpillState {
  uint64_t begun = 0;
  uint64_t spilled = 0;

  bool is_under_way() const { return begun > spilled; }
};
// Writes nothing.
SpillState read_spill_state(const commit::Store& store, const Tables& tables);
// Returns the word kSpilled. A load from it sees at least the position of everything that was
// evicted from a cell which was read before.
const base::AtomicU64& find_spilled_word(const commit::Store& store, const Tables& tables);

// Returns whether a daemon makes room when a table is full, which needs a journal.
bool can_spill(const commit::Store& store);

// Each of these makes at most one attempt to commit, and does nothing unless it is its turn.
// Precondition: can_spill().
void begin_spill(log::LogWriter& writer, const Tables& tables);
// Precondition also: this host has published synced runs up to `covered`.
void end_spill(log::LogWriter& writer, const Tables& tables, uint64_t covered);

// Takes the next of those two steps for a payer that has found a table full, because the daemon
// cannot commit while all sessions are taken. Returns false if the book cannot spill.
bool urge_spill(log::LogWriter& writer, const Tables& tables);

// The refusal of a payment that has to wait for a spill.
Error awaiting_spill();

}  // namespace casbook::book
