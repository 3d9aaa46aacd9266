#include "slots/cell_changes.h"

#include <algorithm>
#include <utility>

#include "log/log_reader.h"

namespace casbook::sharding {

void CellChanges::look(const IsWanted& is_wanted) {
  since_ = std::exchange(until_, std::max(until_, log::last_position(store_)));
  units_ = read_units(is_wanted);
}

std::optional<std::vector<commit::Unit>> CellChanges::read_units(const IsWanted& is_wanted) const {
  if (since_.value == 0) return std::nullopt;
  std::vector<commit::Unit> units;
  log::Record record;
  for (uint64_t lsn = since_.lsn() + 1; lsn <= until_.lsn(); ++lsn) {
    if (is_wanted && log::peek_kind(store_, lsn) == log::Kind::payment) continue;
    if (log::fetch(store_, lsn, record) != log::Fetch::got) return std::nullopt;
    for (const log::Change& change : std::span(record.changes, record.change_count))
      if (change.writes() && (units.empty() || units.back() != change.unit()) &&
          (!is_wanted || is_wanted(change)))
        units.push_back(change.unit());
  }
  std::ranges::sort(units);
  units.erase(std::unique(units.begin(), units.end()), units.end());
  return units;
}

void CellChanges::visit(arena::CellTable table, const std::function<void(uint64_t)>& each,
                        uint64_t count) const {
  const arena::CellTableExtent cells = store_.mapping().cells(table);
  const uint64_t step = commit::units_of(store_.words_in(table));
  count = std::min(count, cells.count);
  if (units_) {
    for (auto unit = std::ranges::lower_bound(*units_, cells.first_unit);
         unit != units_->end() && *unit < cells.first_unit + count * step; ++unit)
      each((*unit - cells.first_unit) / step);
    return;
  }
  // Relaxed: a claimed commit has left its version or its lock, and a lock exceeds any version.
  for (uint64_t i = 0; i < count; ++i)
    if (store_.cell(cells.first_unit + i * step).state.load_relaxed() > since_.value) each(i);
}

}  // namespace casbook::sharding
