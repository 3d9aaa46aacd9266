#include "slots/slot_contents.h"

#include <map>

#include "base/clock.h"
#include "base/error.h"
#include "base/window.h"
#include "book/accounts/slot_check.h"
#include "book/ids/id_entry.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"

namespace casbook::book {

namespace {

using arena::CellTable;

// visit(entry) of each entry of a bucket that begins an id.
template <class Visit>
void visit_ids(const commit::CellImage& bucket, const commit::IdBucket& shape, Visit visit) {
  for (uint32_t i = 0; i < shape.entries; ++i)
    if (const uint64_t print = shape.print_at(bucket.value[kSummary], i);
        print != 0 && print != shape.print_mask())
      visit(i);
}

Error unplaced_ids(std::chrono::milliseconds window) {
  if (window == kWindowForever)
    return base::error_of(Code::payment_window_full,
                          std::string(kUnplacedIds) +
                              ", and its window is forever. Its slots can move only after all "
                              "groups have been given a window that those IDs have left");
  return base::error_of(
      Code::payment_window_full,
      std::string(kUnplacedIds) +
          ", or from a time when its clock was wrong. Its slots can move once those IDs have "
          "left the window of " +
          base::format_window(window) +
          ", normally about that long after it joined. The move then continues by itself");
}

}  // namespace

Result<bool> SlotLoader::load(SlotContents& contents) {
  const bool had_crossings = !crossings_.empty();
  age_.tick(writer_, {base::wall_clock_ms()});
  changes_.look();
  const SlotHead head = SlotTable(store_).head();
  contents.date_floor_ms = head.date_floor_ms;
  // Holds first: then the account of each is there when the accounts are read.
  changes_.visit(CellTable::holds, [&](uint64_t index) { load_hold(index, contents); });
  bool is_sound = true;
  changes_.visit(
      CellTable::accounts, [&](uint64_t index) { is_sound &= load_account(index, contents); },
      accounts_.accounts_opened());
  if (!is_sound)
    return base::error_of(Code::damaged, "an account cannot be read. Run casbook fsck");
  bool knows_all = true;
  int64_t gone_ms = 0;
  changes_.visit(CellTable::payments, [&](uint64_t index) {
    knows_all &= load_bucket(index, head.placed, contents, gone_ms);
  });
  const auto knows_spilled = knows_all ? load_spilled(head.placed, gone_ms, contents) : false;
  if (!knows_spilled) return knows_spilled.error();
  if (!*knows_spilled)
    return unplaced_ids(std::chrono::milliseconds(store_.mapping().geometry().window_ms));
  // A hold that has ended since may have given its cell to another.
  if (changes_.since().value != 0 && age_.peek_horizon() > changes_.since().value)
    return base::error_of(Code::overrun,
                          "copying the slots took longer than the window for payment IDs");
  return !had_crossings && crossings_.empty();
}

bool SlotLoader::is_loaded(uint32_t account) const {
  if (account >= tables_.account_count()) return false;
  const uint64_t traits = commit::peek_word(store_, tables_.account(account), kTraits).value;
  return (traits & (kNamed | kTransit)) == kNamed && slots_[slot_in_traits(traits)];
}

// What changes after a read is loaded again, so the parts need not be of one moment.
bool SlotLoader::load_account(uint32_t index, SlotContents& contents) const {
  if (!is_loaded(index)) return true;
  const auto hot = commit::read_cell<3>(store_, writer_.executor(), tables_.account(index));
  const auto info = accounts_.info({index, 0});
  if (!info) return false;
  contents.accounts.push_back({.id = info->id.value,
                               .ledger = info->ledger,
                               .scale = info->scale,
                               .code = info->code,
                               .traits = hot.value[kTraits] & ~uint64_t{kLedgerMask},
                               .min_available = info->limits.min_available.value_or(0),
                               .max_available = info->limits.max_available.value_or(0),
                               .available = static_cast<Amount>(hot.value[kAvailable]),
                               .held = static_cast<Amount>(hot.value[kHeld]),
                               .user_data = info->user_data,
                               .opened_ms = info->opened_ms});
  return true;
}

void SlotLoader::load_hold(uint32_t index, SlotContents& contents) {
  const HoldTable table(store_, tables_, &writer_.executor());
  const HoldCell cell = table.read(index);
  crossings_.erase(index);
  if (index == 0 || !cell.is_hold() || !is_loaded(cell.account())) return;
  if (cell.payee_group() != 0) return void(crossings_.insert(index));
  if (!table.is_free(cell, age_.horizon())) contents.holds.push_back(describe_hold(cell));
}

MovedHold SlotLoader::describe_hold(const HoldCell& cell) const {
  const HoldInfo hold =
      HoldTable(store_, tables_, &writer_.executor()).describe(cell, age_.now_ms());
  const Amount parts = cell.is_open() ? hold.captured : 0;
  return {.id = hold.id.value,
          .account = accounts_.id_at(cell.account()),
          .state = hold.state,
          .amount = hold.amount - parts,
          .captured = hold.captured - parts,
          .remaining_ms = hold.remaining.value_or(kHoldForever).count(),
          .placed_ms = hold.placed_ms,
          .ended_ms = hold.ended_ms,
          .code = hold.code,
          .content = cell.image.value[kHoldContent],
          .user_tag = cell.user_tag(),
          .captured_in_parts = parts};
}

bool SlotLoader::load_id(const MovedId& id, uint64_t placed, SlotContents& contents) const {
  const int64_t date_ms = date_of(id.form, age_.date_ms() + kFutureToleranceMs);
  if (id.answer.position <= age_.horizon() && date_ms < age_.horizon_date_ms()) {
    contents.date_floor_ms = std::max(contents.date_floor_ms, date_ms);
    return true;
  }
  if (id.answer.position <= placed) return false;
  if (slots_[slot_in_content(id.answer.content)] && id.answer.code != kCrossing &&
      id.answer.position > changes_.since().value && !base::mutated(base::Mutant::ids_left_behind))
    contents.ids.push_back(id);
  return true;
}

bool SlotLoader::load_bucket(uint64_t index, uint64_t placed, SlotContents& contents,
                             int64_t& gone_ms) const {
  const commit::IdBucket& shape = tables_.id_bucket();
  commit::CellImage bucket;
  commit::peek_cell(store_, tables_.payments(index), shape.words, bucket);
  const int64_t latest_ms = age_.date_ms() + kFutureToleranceMs;
  const auto own_gone_ms = static_cast<int64_t>(bucket.value[kGone]);
  // Of a time when the clock was far ahead; judged as PaymentIds does, when a window has passed.
  const bool is_ahead = own_gone_ms > latest_ms;
  const uint64_t spilled = find_spilled_word(store_, tables_).load_relaxed();
  bool knows_all = !is_ahead || spilled != 0 || bucket.word_version[kGone] <= age_.horizon();
  gone_ms = std::max(gone_ms, is_ahead && spilled == 0 ? age_.horizon_date_ms() + kFutureToleranceMs
                                                       : own_gone_ms);
  visit_ids(bucket, shape, [&](uint32_t entry) {
    const MovedId id{whole_form_of(bucket, entry, shape.entries), answer_of(bucket, entry)};
    if (id.answer.position > spilled) knows_all &= load_id(id, placed, contents);
  });
  return knows_all;
}

Result<bool> SlotLoader::load_spilled(uint64_t placed, int64_t gone_ms,
                                      SlotContents& contents) const {
  const bool has_spilled = find_spilled_word(store_, tables_).load_relaxed() != 0;
  SlotContents spilled;
  std::multimap<uint64_t, MovedHold> holds;
  bool knows_all = true;
  const auto forgotten_ms =
      visit_spilled(store_, changes_.since().value, [&](const SpillEntry& entry) {
        if (entry.is_id()) {
          knows_all &= load_id({entry.form(), answer_of(entry)}, placed, spilled);
        } else if (const HoldCell cell = cell_of(entry); cell.is_hold() &&
                                                         entry.position() > age_.horizon() &&
                                                         is_loaded(cell.account())) {
          holds.emplace(entry.position(), describe_hold(cell));
        }
      });
  if (!forgotten_ms) return forgotten_ms.error();
  // In a book that spills, GONE also covers the ids on disk, which move with their slots.
  contents.date_floor_ms = std::max(
      {contents.date_floor_ms, spilled.date_floor_ms, has_spilled ? *forgotten_ms : gone_ms});
  // They are older than what the tables have, and later contents overwrite earlier ones.
  std::ranges::sort(spilled.ids, {}, [](const MovedId& id) { return id.answer.position; });
  contents.ids.insert(contents.ids.begin(), spilled.ids.begin(), spilled.ids.end());
  for (const auto& [position, hold] : holds) spilled.holds.push_back(hold);
  contents.holds.insert(contents.holds.begin(), spilled.holds.begin(), spilled.holds.end());
  return knows_all;
}

SlotWeights weigh_slots(const commit::Store& store, const Tables& tables) {
  SlotWeights weights{std::vector<uint64_t>(kSlotCount), std::vector<uint64_t>(kSlotCount)};
  const SlotTable table(store);
  const SlotHead head = table.head();
  const uint64_t since = std::max(head.placed, Age(store, tables).peek_horizon());
  CellChanges all(store);
  all.look();
  all.visit(CellTable::accounts, [&](uint64_t index) {
    const uint64_t traits = commit::peek_word(store, tables.account(index), kTraits).value;
    weights.accounts[slot_in_traits(traits)] += (traits & (kNamed | kTransit)) == kNamed;
  });
  commit::CellImage bucket;
  all.visit(CellTable::payments, [&](uint64_t index) {
    commit::peek_cell(store, tables.payments(index), tables.id_bucket().words, bucket);
    visit_ids(bucket, tables.id_bucket(), [&](uint32_t entry) {
      const IdAnswer answer = answer_of(bucket, entry);
      weights.payments[slot_in_content(answer.content)] += answer.position > since;
    });
  });
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (table.state(slot).group != head.group) weights.accounts[slot] = weights.payments[slot] = 0;
  return weights;
}

}  // namespace casbook::book
