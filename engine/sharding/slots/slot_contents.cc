#include "slots/slot_contents.h"

#include <map>

#include "base/clock.h"
#include "base/error.h"
#include "book/accounts/slot_check.h"
#include "book/ids/id_entry.h"
#include "book/spill/spill_state.h"
#include "book/spill/spilled_entries.h"
#include "crossing/order_cells.h"

namespace casbook::sharding {

using arena::CellTable;

size_t SlotContents::count_items() const {
  return accounts.size() + holds.size() + ids.size() + leases.size() + refunds.size();
}

void SlotContents::append(const SlotContents& later) {
  const auto add = [&](auto SlotContents::* items) {
    (this->*items).insert((this->*items).end(), (later.*items).begin(), (later.*items).end());
  };
  add(&SlotContents::accounts);
  add(&SlotContents::holds);
  add(&SlotContents::ids);
  add(&SlotContents::leases);
  add(&SlotContents::refunds);
  date_floor_ms = std::max(date_floor_ms, later.date_floor_ms);
}

Result<bool> SlotLoader::load(SlotContents& contents) {
  const bool had_crossings = !crossings_.empty();
  age_.tick(writer_, {base::wall_clock_ms()});
  changes_.look();
  const book::SlotHead head = book::SlotTable(store_).head();
  contents.date_floor_ms = head.date_floor_ms;
  // Read holds first, so that the account of each hold exists when the accounts are read.
  changes_.visit(CellTable::holds, [&](uint64_t index) { load_hold(index, contents); });
  bool is_sound = true;
  changes_.visit(
      CellTable::accounts, [&](uint64_t index) { is_sound &= load_account(index, contents); },
      accounts_.accounts_opened());
  if (!is_sound)
    return base::error_of(Code::damaged, "an account cannot be read. Run casbook fsck");
  int64_t gone_ms = 0;
  changes_.visit(CellTable::payments, [&](uint64_t index) {
    gone_ms = std::max(gone_ms, load_bucket(index, head.placed, contents));
  });
  if (auto loaded = load_spilled(head.placed, gone_ms, contents); !loaded) return loaded.error();
  if (auto loaded = load_unplaced(head.placed, contents); !loaded) return loaded.error();
  return !had_crossings && crossings_.empty();
}

bool SlotLoader::is_loaded(uint32_t account) const {
  if (account >= tables_.account_count()) return false;
  const uint64_t traits = commit::peek_word(store_, tables_.account(account), book::kTraits).value;
  return (traits & (book::kNamed | book::kTransit)) == book::kNamed &&
         slots_[book::slot_in_traits(traits)];
}

// The reads need not be atomic, because anything that changes afterwards is loaded again.
bool SlotLoader::load_account(uint32_t index, SlotContents& contents) const {
  if (!is_loaded(index)) return true;
  const auto hot = commit::read_cell<3>(store_, writer_.executor(), tables_.account(index));
  const auto info = accounts_.info({index, 0});
  if (!info) return false;
  contents.accounts.push_back({.id = info->id.value,
                               .ledger = info->ledger,
                               .scale = info->scale,
                               .code = info->code,
                               .traits = hot.value[book::kTraits] & ~uint64_t{book::kLedgerMask},
                               .min_available = info->limits.min_available.value_or(0),
                               .max_available = info->limits.max_available.value_or(0),
                               .available = static_cast<Amount>(hot.value[book::kAvailable]),
                               .held = static_cast<Amount>(hot.value[book::kHeld]),
                               .user_data = info->user_data,
                               .opened_ms = info->opened_ms});
  return true;
}

void SlotLoader::load_hold(uint32_t index, SlotContents& contents) {
  const book::HoldTable table(store_, tables_, &writer_.executor());
  const book::HoldCell cell = table.read(index);
  crossings_.erase(index);
  if (index == 0 || table.is_free(cell)) return;
  if (cell.is_crossing() && concerns_slots(cell)) crossings_.insert(index);
  if (cell.is_hold() && cell.payee_group() == 0 && is_loaded(cell.account()))
    contents.holds.push_back(describe_hold(cell));
  load_refunds(cell, contents.refunds);
}

// A crossing that has just ended counts too. The next look has its cell.
bool SlotLoader::concerns_slots(const book::HoldCell& crossing) const {
  const auto stored =
      read_order(store_, tables_, book::HoldTable(store_, tables_, &writer_.executor()), crossing);
  return !stored || std::ranges::any_of(book::postings_of(stored->order.payment),
                                        [this](const Posting& posting) {
                                          return is_loaded(posting.account.index);
                                        });
}

void SlotLoader::load_refunds(const book::HoldCell& cell, std::vector<MovedSums>& refunds) const {
  if (const auto slot = cell.slot_of_refunds(); slot && slots_[*slot])
    refunds.push_back({*slot, cell.image.value[book::kHoldKey + 1], book::refunded_in(cell)});
}

MovedHold SlotLoader::describe_hold(const book::HoldCell& cell) const {
  const HoldInfo hold =
      book::HoldTable(store_, tables_, &writer_.executor()).describe(cell, age_.now_ms());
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
          .content = cell.image.value[book::kHoldContent],
          .user_tag = cell.user_tag(),
          .captured_in_parts = parts};
}

void SlotLoader::load_id(const MovedId& id, uint64_t placed, SlotContents& contents) {
  if (id.answer.position <= placed) {
    if (changes_.since().value == 0) unplaced_.add(id.answer.position);
  } else if (slots_[book::slot_in_content(id.answer.content)] &&
             id.answer.code != book::kCrossing && id.answer.position > changes_.since().value &&
             !base::mutated(base::Mutant::ids_left_behind)) {
    contents.ids.push_back(id);
  }
}

// Loads IDs from before the book joined. They never change, so only the first load needs them.
Result<void> SlotLoader::load_unplaced(uint64_t placed, SlotContents& contents) const {
  if (changes_.since().value != 0 || unplaced_.count == 0) return {};
  std::vector<MovedId> ids;
  uint64_t count = 0;
  const auto take = [&](const book::IdForm& form, const book::IdAnswer& answer) {
    ++count;
    if (slots_[book::slot_in_content(answer.content)]) ids.push_back({form, answer});
  };
  const auto read = place_ids(store_, tables_, records_, {unplaced_.oldest, {placed}}, take);
  if (!read && read.error().code != Code::past_missing) return read.error();
  if (!read || count < unplaced_.count) return refuse_unplaced_ids();
  contents.ids.insert(contents.ids.begin(), ids.begin(), ids.end());
  return {};
}

int64_t SlotLoader::load_bucket(uint64_t index, uint64_t placed, SlotContents& contents) {
  const commit::IdBucket& shape = tables_.id_bucket();
  commit::CellImage bucket;
  commit::peek_cell(store_, tables_.payments(index), shape.words, bucket);
  const uint64_t spilled = book::find_spilled_word(store_, tables_).load_relaxed();
  book::visit_ids(bucket, shape, [&](uint32_t entry) {
    const MovedId id{book::form_of(bucket, entry), book::answer_of(bucket, entry)};
    if (id.answer.position > spilled) load_id(id, placed, contents);
  });
  return static_cast<int64_t>(bucket.value[book::kGone]);
}

Result<void> SlotLoader::load_spilled(uint64_t placed, int64_t gone_ms, SlotContents& contents) {
  const bool has_spilled = book::find_spilled_word(store_, tables_).load_relaxed() != 0;
  SlotContents spilled;
  std::multimap<uint64_t, MovedHold> holds;
  std::map<uint64_t, std::vector<MovedSums>> refunds;
  const auto forgotten_ms =
      book::visit_spilled(store_, changes_.since().value, [&](const book::SpillEntry& entry) {
        if (entry.is_id()) return load_id({entry.form(), book::answer_of(entry)}, placed, spilled);
        const book::HoldCell cell = book::cell_of(entry);
        if (cell.slot_of_refunds()) load_refunds(cell, refunds[entry.position()]);
        if (cell.is_hold() && is_loaded(cell.account()))
          holds.emplace(entry.position(), describe_hold(cell));
      });
  if (!forgotten_ms) return forgotten_ms.error();
  // The target must refuse the dated IDs that this book lost before its conversion. In a book that
  // spills, GONE also covers the IDs on disk, which move with their slots.
  contents.date_floor_ms = std::max(contents.date_floor_ms, has_spilled ? *forgotten_ms : gone_ms);
  // Spilled items go first, because they are older and later items overwrite earlier ones.
  // A rebuilt run may have a refusal from the time of a finite window, over which a payment wins.
  const uint64_t horizon = book::PaymentIds(store_, tables_).reuse_horizon();
  std::ranges::sort(spilled.ids, {}, [horizon](const MovedId& id) {
    const bool may_have_been_paid = id.answer.code != 0 && id.answer.position <= horizon;
    return std::pair(!may_have_been_paid, id.answer.position);
  });
  for (const auto& [position, hold] : holds) spilled.holds.push_back(hold);
  for (const auto& [position, sums] : refunds)
    spilled.refunds.insert(spilled.refunds.end(), sums.begin(), sums.end());
  if (spilled.count_items() == 0) return {};
  spilled.append(contents);
  contents = std::move(spilled);
  return {};
}

}  // namespace casbook::sharding
