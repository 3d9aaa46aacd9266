#include "book/pay/due_holds.h"

#include <utility>

#include "log/log_reader.h"

namespace casbook::book {

namespace {

bool may_set_due_time(log::Kind kind) {
  return kind == log::Kind::hold || kind == log::Kind::hold_change ||
         kind == log::Kind::linked_payments || kind == log::Kind::place_slots;
}

}  // namespace

void DueHolds::note(uint64_t cell, int64_t due_ms) {
  int64_t& block_ms = due_ms_[cell / kBlockCells];
  block_ms = std::min(block_ms, due_ms);
  earliest_ms_ = std::min(earliest_ms_, due_ms);
}

bool DueHolds::read_log() {
  const uint64_t cell_units = commit::units_of(kHoldWords);
  log::Record record;
  for (const uint64_t end = log::log_end(store_); next_lsn_ < end; ++next_lsn_) {
    if (const auto kind = log::peek_kind(store_, next_lsn_); kind && !may_set_due_time(*kind))
      continue;
    if (log::fetch(store_, next_lsn_, record) != log::Fetch::got) return false;
    for (const log::Change& change : std::span(record.changes, record.change_count)) {
      // A unit before the table gives a very large number.
      const uint64_t cell = (change.unit() - tables_.hold(0)) / cell_units;
      if (change.writes() && change.word() == kHoldDue && cell < cell_count_)
        note(cell, static_cast<int64_t>(change.new_value));
    }
  }
  return true;
}

void DueHolds::follow(uint32_t cells_max) {
  const uint64_t count = tables_.hold_cells();
  // [gate] A host that has followed meanwhile may have undone records that were read.
  const uint64_t term = store_.control().gate.load_acquire() >> 1;
  const bool has_new_cells = std::exchange(cell_count_, count) != count;
  due_ms_.resize(count / kBlockCells + 1, kNeverDue);
  if (std::exchange(term_, term) != term || has_new_cells || !read_log()) {
    next_lsn_ = log::log_end(store_);
    cells_left_ = count;
  }
  const HoldTable table(store_, tables_);
  for (; cells_left_ > 0 && cells_max > 0; --cells_left_, --cells_max) {
    const uint64_t index = std::exchange(next_cell_, (next_cell_ + 1) % count);
    // Relaxed: a commit before `next_lsn_` has left its version or its lock.
    if (index == 0 || store_.cell(tables_.hold(index)).state.load_relaxed() == 0) continue;
    const HoldCell cell = table.read(static_cast<uint32_t>(index));
    if (cell.is_open()) note(index, static_cast<int64_t>(cell.image.value[kHoldDue]));
  }
}

bool DueHolds::visit_block(size_t block, int64_t age_ms, const HoldTable::Visit& take) {
  const HoldTable table(store_, tables_);
  const uint64_t end = std::min<uint64_t>((block + 1) * kBlockCells, table.count());
  int64_t due_ms = kNeverDue;
  for (auto index = static_cast<uint32_t>(std::max<uint64_t>(block * kBlockCells, 1)); index < end;
       ++index) {
    HoldCell cell = table.read(index);
    if (cell.is_due(age_ms)) {
      if (!take(cell)) return false;
      cell = table.read(index);
    }
    if (cell.is_open()) due_ms = std::min(due_ms, static_cast<int64_t>(cell.image.value[kHoldDue]));
  }
  due_ms_[block] = due_ms;
  return true;
}

// Each call begins where the last has stopped, so that holds which cannot end do not keep others
// open.
void DueHolds::visit_due(int64_t age_ms, const HoldTable::Visit& take) {
  if (!may_have_due(age_ms)) return;
  for (size_t left = due_ms_.size(); left > 0; --left) {
    const size_t block = std::exchange(next_block_, (next_block_ + 1) % due_ms_.size());
    if (due_ms_[block] <= age_ms && !visit_block(block, age_ms, take)) return;
  }
  earliest_ms_ = std::ranges::min(due_ms_);
}

}  // namespace casbook::book
