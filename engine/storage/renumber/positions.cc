// Renumbering moves a book's whole history into term 1, so that its terms can be used again.
#include "renumber/renumber.h"

#include "book/accounts/hold_table.h"
#include "lease/layout.h"
#include "log/incarnations.h"

namespace casbook::renumber {

using arena::CellTable;

PositionWords::PositionWords(const arena::FixedHeader& layout)
    : leases_(arena::extent_of(layout, CellTable::leases).first_unit),
      holds_(arena::extent_of(layout, CellTable::holds).first_unit),
      settings_(arena::extent_of(layout, CellTable::settings).first_unit),
      incarnations_(arena::extent_of(layout, CellTable::incarnations)) {}

uint64_t PositionWords::renumber_value(commit::Unit unit, uint32_t word, uint64_t value,
                                       uint64_t first_word) const {
  bool is_position = false;
  if (unit >= leases_ && unit < holds_) {
    is_position = word == lease::kReleasedToken;
  } else if (unit == holds_) {
    is_position = word == book::kRefundFloor || word == book::kSpilled;
  } else if (unit > holds_ && unit < settings_) {
    is_position = word == book::kHoldKey && first_word == book::kRefundsState &&
                  value < book::kMovedRefundsKey;
  } else if (unit - incarnations_.first_unit < incarnations_.count) {
    // The terms that a restore skipped may be opened again.
    if (word == log::kIncarnationStart)
      return value >> log::kSkippedTermBits << log::kSkippedTermBits;
    is_position = word == log::kIncarnationAfter;
  }
  return is_position ? renumbered(value) : value;
}

void PositionWords::renumber_record(log::Record& record) const {
  record.position.value = renumbered(record.position.value);
  // The changes of one cell follow each other. A commit that writes a key also writes word 0.
  log::Change first{};
  for (log::Change& change : std::span(record.changes, record.change_count)) {
    if (change.unit() != first.unit()) first = {};
    if (change.writes() && change.word() == 0) first = change;
    if (change.mode() == log::Mode::add || change.mode() == log::Mode::deny) continue;
    change.prior = renumbered(change.prior);
    if (!change.writes()) continue;
    const commit::Unit unit = change.unit();
    change.new_value = renumber_value(unit, change.word(), change.new_value, first.new_value);
    change.old_value = renumber_value(unit, change.word(), change.old_value, first.old_value);
  }
}

}  // namespace casbook::renumber
