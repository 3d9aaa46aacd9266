// Renumbers the cells of a book that no other process or thread can see.

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "base/error.h"
#include "book/accounts/hold_table.h"
#include "book/ids/age.h"
#include "commit/fresh_cells.h"
#include "renumber/renumber.h"

namespace casbook::renumber {

namespace {

using book::HoldCell;
using book::HoldTable;

// The refund floor is any number that a caller gave, so its LSN need not be where it took effect.
// Returns the first known commit at or above it. A floor that came out too low would let a payment
// be refunded twice, because its sums may be gone.
Result<uint64_t> find_first_above_floor(commit::WordImage floor,
                                        const history::StoredRecords& history) {
  uint64_t first = floor.version;
  for (const history::Extent& extent : history.extents()) {
    if (extent.range.first >= Position{first}.lsn()) continue;
    if (extent.file && extent.file->last.value < floor.value) continue;
    history::Selection wanted({extent.range.first, Position{first}.lsn()});
    const auto read = history.read(extent, wanted, [&](std::span<const uint64_t> record) {
      const uint64_t position = record[2];
      if (position >= floor.value) first = std::min(first, position);
      return position < floor.value;
    });
    if (!read) return read.error();
  }
  return first;
}

void renumber_table(const commit::Store& store, arena::CellTable table) {
  const PositionWords rules(store.mapping().header());
  const arena::CellTableExtent extent = store.mapping().cells(table);
  const uint32_t words = store.words_in(table);
  for (uint64_t index = 0; index < extent.count; ++index) {
    const commit::Unit unit = extent.first_unit + index * commit::units_of(words);
    commit::Cell& cell = store.cell(unit);
    const uint64_t version = cell.state.load_relaxed();
    if (version == 0) continue;
    CASBOOK_ASSERT(!commit::is_reference(version));
    cell.state.initialise(renumbered(version));
    const uint64_t first_word = cell.word(0).lo.load_relaxed();
    for (uint32_t i = 0; i < words; ++i) {
      commit::Word& word = cell.word(i);
      word.lo.initialise(rules.renumber_value(unit, i, word.lo.load_relaxed(), first_word));
      word.hi.initialise(renumbered(word.hi.load_relaxed()));
    }
  }
}

// The cell keeps kReach, which describes the place and not its content.
void clear_hold_cell(const commit::Store& store, commit::Unit unit) {
  for (uint32_t word = 0; word < book::kReach; ++word) commit::put_word(store, unit, word, 0, 0);
}

// Refunded sums have other keys now, so a lookup expects them in other cells.
Result<void> move_refunded_sums(const commit::Store& store) {
  const book::Tables tables(store);
  const HoldTable table(store, tables);
  std::vector<HoldCell> moving;
  table.visit_all([&](const HoldCell& cell) {
    if (cell.state() != book::kRefundsState) return true;
    if (!table.is_free(cell)) moving.push_back(cell);
    clear_hold_cell(store, tables.hold(cell.index));
    return true;
  });
  for (const HoldCell& cell : moving) {
    const book::HoldKey key = book::HoldKey::of(cell);
    HoldCell room;
    const auto at = table.find_room(key, room, [&](const HoldCell& other) {
      return other.state() == 0 || table.is_free(other);
    });
    if (!at)
      return base::error_of(Code::book_full,
                            "the table of holds is too full to be rearranged. Enlarge it with "
                            "`casbook resize --holds`");
    commit::Cell& place = store.cell(tables.hold(room.index));
    for (uint32_t word = 0; word < book::kReach; ++word) {
      place.word(word).lo.initialise(cell.image.value[word]);
      place.word(word).hi.initialise(cell.image.word_version[word]);
    }
    const uint64_t reach_version = place.word(book::kReach).hi.load_relaxed();
    place.state.initialise(std::max(cell.last_change(), reach_version));
    table.put_reach(key, *at, cell.last_change());
  }
  return {};
}

}  // namespace

Result<void> renumber_cells(const commit::Store& store, const history::StoredRecords& history) {
  const book::Tables tables(store);
  const commit::WordImage floor = commit::peek_word(store, tables.hold(0), book::kRefundFloor);
  const auto first = find_first_above_floor(floor, history);
  if (!first) return first.error();
  commit::put_word(store, tables.hold(0), book::kRefundFloor, *first, floor.version);
  for (uint32_t table = 0; table < arena::kCellTableCount; ++table)
    renumber_table(store, static_cast<arena::CellTable>(table));
  return move_refunded_sums(store);
}

}  // namespace casbook::renumber
