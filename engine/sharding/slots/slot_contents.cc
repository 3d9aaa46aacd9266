#include "slots/slot_contents.h"

#include "base/clock.h"
#include "base/duration.h"
#include "base/error.h"
#include "book/accounts/slot_check.h"
#include "book/ids/id_entry.h"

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
  changes_.visit(CellTable::payments,
                 [&](uint64_t index) { knows_all &= load_bucket(index, head.placed, contents); });
  const std::chrono::milliseconds window(store_.mapping().geometry().window_ms);
  if (!knows_all)
    return base::error_of(
        Code::payment_window_full,
        std::string(kUnplacedIds) +
            ", or from a time when its clock was wrong. Its slots can move once those IDs have "
            "left the window of " +
            base::format_duration(window) +
            ", normally about that long after it joined. The move then continues by itself");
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
  if (table.is_free(cell, age_.horizon())) return;
  const HoldInfo hold = table.describe(cell, age_.now_ms());
  contents.holds.push_back({.id = hold.id.value,
                            .account = accounts_.id_at(cell.account()),
                            .state = hold.state,
                            .amount = hold.amount,
                            .captured = hold.captured,
                            .remaining_ms = hold.remaining.value_or(kHoldForever).count(),
                            .placed_ms = hold.placed_ms,
                            .ended_ms = hold.ended_ms,
                            .code = hold.code,
                            .content = cell.image.value[kHoldContent]});
}

bool SlotLoader::load_bucket(uint64_t index, uint64_t placed, SlotContents& contents) const {
  const commit::IdBucket& shape = tables_.id_bucket();
  commit::CellImage bucket;
  commit::peek_cell(store_, tables_.payments(index), shape.words, bucket);
  const int64_t latest_ms = age_.date_ms() + kFutureToleranceMs;
  int64_t& floor_ms = contents.date_floor_ms;
  auto gone_ms = static_cast<int64_t>(bucket.value[kGone]);
  // Of a time when the clock was far ahead; judged as PaymentIds does, when a window has passed.
  bool knows_all = gone_ms <= latest_ms || bucket.word_version[kGone] <= age_.horizon();
  if (gone_ms > latest_ms) gone_ms = age_.horizon_date_ms() + kFutureToleranceMs;
  floor_ms = std::max(floor_ms, gone_ms);
  visit_ids(bucket, shape, [&](uint32_t entry) {
    const MovedId id{whole_form_of(bucket, entry, shape.entries), answer_of(bucket, entry)};
    const int64_t date_ms = date_of(id.form, latest_ms);
    if (id.answer.position <= age_.horizon() && date_ms < age_.horizon_date_ms())
      floor_ms = std::max(floor_ms, date_ms);
    else if (id.answer.position <= placed)
      knows_all = false;
    else if (slots_[slot_in_content(id.answer.content)] && id.answer.code != kCrossing &&
             id.answer.position > changes_.since().value &&
             !base::mutated(base::Mutant::ids_left_behind))
      contents.ids.push_back(id);
  });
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
