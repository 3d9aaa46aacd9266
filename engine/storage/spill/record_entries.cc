#include "spill/record_entries.h"

#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "book/ids/id_entry.h"
#include "history/timeline.h"
#include "migration/formats/id_spellings.h"

namespace casbook::spill {

namespace {

using book::HoldCell;
using book::HoldKey;

// Returns what the record has written into each cell of a table. The other words have version 0.
std::vector<commit::CellImage> read_written_cells(const log::Record& record,
                                                  const arena::FixedHeader& layout,
                                                  arena::CellTable table) {
  const arena::CellTableExtent extent = arena::extent_of(layout, table);
  const uint64_t units = extent.count * commit::units_of(commit::table_words(
                                            layout.geometry, static_cast<uint32_t>(table)));
  std::vector<commit::CellImage> cells;
  commit::Unit last = 0;
  for (const log::Change& change : std::span(record.changes, record.change_count)) {
    if (!change.writes() || change.unit() - extent.first_unit >= units) continue;
    // The first cell of the table of holds has other state.
    if (table == arena::CellTable::holds && change.unit() == extent.first_unit) continue;
    if (std::exchange(last, change.unit()) != change.unit()) cells.push_back({});
    cells.back().value[change.word()] = change.new_value;
    cells.back().word_version[change.word()] = record.position.value;
  }
  return cells;
}

bool has_sums_of(const book::SpillEntry& entry, const PaymentId& refunded) {
  if (entry.kind() != book::SpillEntry::kRefundSumsKind) return false;
  const HoldKey key = HoldKey::of(book::cell_of(entry));
  return key.words[0] >= book::kMovedRefundsKey ||
         key.words[1] == HoldKey::of_refunds({.id = refunded}).words[1];
}

}  // namespace

bool is_entry_of(const book::SpillEntry& entry, const PaymentId& id) {
  if (!entry.is_id()) return false;
  book::IdForm form{};
  form.take(id.value);
  return entry.form().is_same(form);
}

RecordEntries::RecordEntries(const api::Core& core, Scope scope)
    : core_(core),
      scope_(scope),
      hash_seed_(core.mapping->geometry().hash_seed),
      is_sharded_(book::SlotTable(core.store).head().placed != 0) {}

Result<void> RecordEntries::take(log::Record& record, const arena::FixedHeader& layout) {
  entries_.clear();
  if (record.kind == log::Kind::move_horizon || record.kind == log::Kind::forget_refunds) return {};
  auto buckets = read_written_cells(record, layout, arena::CellTable::payments);
  auto holds = read_written_cells(record, layout, arena::CellTable::holds);
  history::move_changes(record, layout, core_.mapping->header());
  const bool forgets = base::mutated(base::Mutant::rebuilt_run_forgets) && scope_ == Scope::all;
  if (forgets) {
    buckets = read_written_cells(record, core_.mapping->header(), arena::CellTable::payments);
    holds = read_written_cells(record, core_.mapping->header(), arena::CellTable::holds);
  }
  payments_ = book::read_payments(core_.tables, record);
  for (const commit::CellImage& bucket : buckets) take_ids(bucket);
  bool has_spent_cell = false;
  for (const commit::CellImage& image : holds) {
    const HoldCell cell{HoldCell::kOnDisk, image};
    has_spent_cell |= cell.state() == book::kSpentState;
    if (scope_ == Scope::ids || (scope_ == Scope::ids_and_holds && !cell.is_hold())) continue;
    if (auto taken = take_cell(cell); !taken) return taken;
  }
  // The steps of crossings and moves are noted as payments too, but have no entries of their own.
  const auto is_crossing = [](const book::SpillWords& words) {
    return book::SpillEntry(words.data()).code() == book::kCrossing;
  };
  const bool is_step = is_sharded_ && (buckets.empty() || has_spent_cell ||
                                       std::ranges::any_of(entries_, is_crossing));
  for (const PaymentInfo& payment : payments_) {
    if (payment.executed && book::concerns_hold(payment) && payment.kind != PaymentKind::hold)
      take_hold_step(payment, has_spent_cell && book::hold_id_of(payment) == payment.id);
    if (is_step || payment.counterparty.group != 0 || !book::has_own_id(payment)) continue;
    if (auto complete = expect_entries_of(payment); !complete && !forgets) return complete;
  }
  return {};
}

Result<void> RecordEntries::expect_entries_of(const PaymentInfo& payment) const {
  bool lacks_id = true;
  bool lacks_sums = scope_ == Scope::all && payment.executed && payment.kind == PaymentKind::refund;
  for (const book::SpillWords& words : entries_) {
    lacks_id = lacks_id && !is_entry_of(book::SpillEntry(words.data()), payment.id);
    lacks_sums = lacks_sums && !has_sums_of(book::SpillEntry(words.data()), payment.related);
  }
  if (!lacks_id && !lacks_sums) return {};
  return base::error_of(Code::damaged, "the record at position " +
                                           std::to_string(payment.position.value) + " lacks the " +
                                           (lacks_id ? "ID" : "refunded sums") + " of payment " +
                                           base::quoted(payment.id.value.text()));
}

void RecordEntries::take_ids(const commit::CellImage& bucket) {
  for (uint32_t i = 0; i < commit::kIdEntriesMax; ++i) {
    if (bucket.value[book::word_of(i, book::kIdAnswer)] == 0) continue;
    book::IdForm form = book::whole_form_of(bucket, i, commit::kIdEntriesMax);
    if (bucket.word_version[book::word_of(i, book::kIdLow)] == 0) {
      // Only the answer is new. If a move of slots has written it, an earlier record has it too.
      if (payments_.empty()) continue;
      const PaymentId& id = payments_.back().id;
      const bool is_untagged = form.kind == book::kDigestKind && form.bytes == book::kEntryIdBytes;
      form.take((is_untagged ? id : book::mark_recorded_id(id)).value);
    }
    const book::SpillWords stored = book::encode_spilled_id(form, book::answer_of(bucket, i));
    const book::SpillWords words = migration::respell(book::SpillEntry(stored.data()));
    // The record may have the ID in two spellings.
    const auto is_same = [&](const book::SpillWords& other) {
      return migration::is_same_entry(book::SpillEntry(other.data()),
                                      book::SpillEntry(words.data()));
    };
    if (std::ranges::none_of(entries_, is_same)) entries_.push_back(words);
  }
}

Result<void> RecordEntries::take_cell(HoldCell cell) {
  const auto is_written = [&](uint32_t word) { return cell.image.word_version[word] != 0; };
  if (cell.state() == book::kRefundsState) {
    refunded_positions_[cell.image.value[book::kHoldKey + 1]] = cell.image.value[book::kHoldKey];
  } else if (cell.is_open() && is_written(book::kHoldContent)) {
    open_holds_[book::hash_spilled_cell(HoldKey::of(cell), cell.account())] = cell.image;
  } else if (cell.is_spillable() && !is_written(book::kHoldContent)) {
    return {};  // take_hold_step() has the rest of the cell
  } else if (!is_written(book::kHoldInfo)) {
    if (auto completed = complete_sums(cell); !completed) return completed;
  }
  if (cell.is_spillable()) entries_.push_back(book::encode_spilled_cell(cell, hash_seed_));
  return {};
}

// Does nothing if the record that placed the hold was not taken. A hold whose cell is spent leaves
// no entry.
void RecordEntries::take_hold_step(const PaymentInfo& step, bool is_spent) {
  const HoldKey key = HoldKey::of_hold(book::hold_id_of(step));
  const auto open = open_holds_.find(book::hash_spilled_cell(key, step.hold.account.index));
  if (open == open_holds_.end()) return;
  commit::CellImage& image = open->second;
  image.value[book::kHoldAmount] = static_cast<uint64_t>(step.hold.amount);
  image.value[book::kHoldCaptured] = static_cast<uint64_t>(step.hold.captured);
  const HoldState state = book::hold_state_after(step);
  if (state == HoldState::open) return;
  image.value[book::kHoldInfo] = book::with_state(image.value[book::kHoldInfo], state);
  image.word_version[book::kHoldInfo] = step.position.value;
  image.value[book::kHoldEndedMs] = static_cast<uint64_t>(step.time_ms);
  if (!is_spent)
    entries_.push_back(book::encode_spilled_cell({HoldCell::kOnDisk, image}, hash_seed_));
  open_holds_.erase(open);
}

// An older record has the key of refunded sums only if it is a payment's first refund.
Result<void> RecordEntries::complete_sums(HoldCell& cell) {
  if (cell.last_change() == 0) return {};
  if (payments_.empty() || payments_.front().kind != PaymentKind::refund ||
      payments_.front().linked || book::concerns_hold(payments_.front()))
    return {};
  const uint64_t id_hash = HoldKey::of_refunds({.id = payments_.front().related}).words[1];
  const auto position = refunded_positions_.find(id_hash);
  if (position == refunded_positions_.end())
    return base::error_of(Code::past_missing, "the first refund of a payment is before the gap");
  cell.image.value[book::kHoldInfo] = book::kRefundsState;
  cell.image.value[book::kHoldKey] = position->second;
  cell.image.value[book::kHoldKey + 1] = id_hash;
  return {};
}

}  // namespace casbook::spill
