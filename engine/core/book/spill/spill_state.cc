#include "book/spill/spill_state.h"

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/hold_table.h"
#include "book/spill/spill_view.h"
#include "log/durable.h"

namespace casbook::book {

namespace {

SpillState state_in(const commit::CellImage& head) {
  return {.begun = head.word_version[kSpillBegun], .spilled = head.value[kSpilled]};
}

commit::CellImage read_head_of_holds(log::LogWriter& writer, const Tables& tables) {
  commit::CellImage head;
  commit::read_cell(writer.store(), writer.executor(), tables.hold(0), kSpilled + 1, head);
  return head;
}

}  // namespace

SpillState read_spill_state(const commit::Store& store, const Tables& tables) {
  commit::CellImage head;
  commit::peek_cell(store, tables.hold(0), kSpilled + 1, head);
  return state_in(head);
}

const base::AtomicU64& find_spilled_word(const commit::Store& store, const Tables& tables) {
  return store.cell(tables.hold(0)).word(kSpilled).lo;
}

bool can_spill(const commit::Store& store) { return log::is_journaled(store); }

void begin_spill(log::LogWriter& writer, const Tables& tables) {
  const int64_t now_ms = base::wall_clock_ms();
  const commit::CellImage head = read_head_of_holds(writer, tables);
  if (state_in(head).is_under_way()) return;
  const uint64_t count = head.value[kSpillBegun];
  commit::WriteSet set;
  set.describe(commit::Kind::move_horizon, now_ms);
  set.set(tables.hold(0), kSpillBegun, head.version, count + 1, count);
  (void)writer.commit(set);
}

void end_spill(log::LogWriter& writer, const Tables& tables, uint64_t covered) {
  const commit::CellImage head = read_head_of_holds(writer, tables);
  const SpillState state = state_in(head);
  if (!state.is_under_way()) return;
  if (covered < state.begun && !base::mutated(base::Mutant::spill_ends_early)) return;
  // The two commits then lie in different log entries, and a follower spills between them.
  if (log::durable_position(writer.store()).value < state.begun) return;
  commit::WriteSet set;
  set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
  set.set(tables.hold(0), kSpilled, head.version, state.begun, state.spilled);
  (void)writer.commit(set);
}

bool urge_spill(log::LogWriter& writer, const Tables& tables) {
  if (!can_spill(writer.store())) return false;
  if (read_spill_state(writer.store(), tables).is_under_way())
    end_spill(writer, tables, read_spill_figures(writer.store()).covered);
  else
    begin_spill(writer, tables);
  return true;
}

Error awaiting_spill() {
  return base::error_of(Code::backpressure,
                        "the daemon has yet to move old payment IDs and holds to disk");
}

}  // namespace casbook::book
