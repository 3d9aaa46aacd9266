#include "slots/slot_weights.h"

#include <set>

#include "book/accounts/slot_check.h"
#include "book/ids/id_entry.h"
#include "book/ids/table_fill.h"
#include "book/pay/hold_reading.h"
#include "book/spill/spill_state.h"
#include "slots/cell_changes.h"

namespace casbook::sharding {

namespace {

uint64_t read_traits(const api::Core& core, uint64_t account) {
  return commit::peek_word(core.store, core.tables.account(account), book::kTraits).value;
}

std::vector<std::string> name_ledgers(const api::Core& core, const std::set<uint32_t>& indexes) {
  std::vector<std::string> names;
  for (const uint32_t index : indexes)
    if (const auto ledger = core.accounts.ledger_at(index)) names.push_back(ledger->name);
  return names;
}

void weigh_accounts(const api::Core& core, SlotWeights& weights) {
  std::set<uint32_t> ledgers, transits;
  const uint64_t count = core.accounts.accounts_opened();
  for (uint64_t index = 0; index < count; ++index) {
    const uint64_t traits = read_traits(core, index);
    (traits & book::kTransit ? transits : ledgers).insert(traits & book::kLedgerMask);
    weights.accounts[book::slot_in_traits(traits)] +=
        (traits & (book::kNamed | book::kTransit)) == book::kNamed;
  }
  weights.room.free_accounts = core.tables.account_count() - count;
  weights.room.ledgers = name_ledgers(core, ledgers);
  weights.room.transits = name_ledgers(core, transits);
}

void weigh_holds(const api::Core& core, SlotWeights& weights) {
  const book::HoldTable table(core.store, core.tables);
  const bool spills = book::can_spill(core.store);
  uint64_t used = 0;
  table.visit_all([&](const book::HoldCell& cell) {
    if (table.is_free(cell) || (spills && cell.is_spillable())) return true;
    ++used;
    if (const auto slot = cell.slot_of_refunds()) ++weights.holds[*slot];
    if (cell.is_hold() && cell.account() < core.tables.account_count())
      ++weights.holds[book::slot_in_traits(read_traits(core, cell.account()))];
    return true;
  });
  const uint64_t capacity = core.mapping->capacity(arena::GrowingTable::holds);
  weights.room.free_holds = capacity - std::min(used, capacity);
}

UnplacedIds weigh_ids(const api::Core& core, uint64_t placed, SlotWeights& weights) {
  const commit::IdBucket& shape = core.tables.id_bucket();
  UnplacedIds unplaced;
  CellChanges all(core.store);
  all.look();
  commit::CellImage bucket;
  all.visit(arena::CellTable::payments, [&](uint64_t index) {
    commit::peek_cell(core.store, core.tables.payments(index), shape.words, bucket);
    book::visit_ids(bucket, shape, [&](uint32_t entry) {
      const book::IdAnswer answer = book::answer_of(bucket, entry);
      if (answer.position <= placed) return unplaced.add(answer.position);
      ++weights.payments[book::slot_in_content(answer.content)];
    });
  });
  const auto capacity = static_cast<double>(core.mapping->geometry().payments);
  const double share = book::estimate_id_share(core.store, book::SampledBuckets::close);
  weights.room.used_ids = static_cast<uint64_t>(share * capacity);
  weights.room.free_ids =
      book::can_spill(core.store)
          ? UINT64_MAX
          : static_cast<uint64_t>(std::max(kMovedIdsShareMax - share, 0.0) * capacity);
  return unplaced;
}

// Returns whether this host has the record of each ID from before the join. `unplaced` are those in
// the table. The runs are read only if some record from that time is missing.
bool has_unplaced_records(const api::Core& core, const RecordSource& records, uint64_t placed,
                          UnplacedIds unplaced) {
  const auto has_records_from = [&](Position first) {
    return static_cast<bool>(records({first, {placed}}, [](auto&) { return false; }));
  };
  if (book::find_spilled_word(core.store, core.tables).load_relaxed() != 0) {
    if (has_records_from(Position::of(1, commit::kFirstLsn))) return true;
    // A run that cannot be read fails the move itself, until the daemon has repaired it.
    (void)book::visit_spilled(core.store, 0, [&](const book::SpillEntry& entry) {
      if (entry.is_id() && entry.position() <= placed) unplaced.add(entry.position());
    });
  }
  return unplaced.count == 0 || has_records_from(unplaced.oldest);
}

}  // namespace

SlotWeights weigh_slots(const api::Core& core, const RecordSource& records) {
  const std::vector<uint64_t> zeros(kSlotCount);
  SlotWeights weights{zeros, zeros, zeros, zeros};
  const book::SlotTable table(core.store);
  const book::SlotHead head = table.head();
  weigh_accounts(core, weights);
  weigh_holds(core, weights);
  const UnplacedIds unplaced = weigh_ids(core, head.placed, weights);
  if (!has_unplaced_records(core, records, head.placed, unplaced))
    weights.room.obstacle = refuse_unplaced_ids().detail;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (table.state(slot).group == head.group) continue;
    weights.former_accounts[slot] = std::exchange(weights.accounts[slot], 0);
    weights.payments[slot] = 0;
    weights.holds[slot] = 0;
  }
  return weights;
}

}  // namespace casbook::sharding
