#include "book/pay/refunded_sums.h"

#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"

namespace casbook::book {

bool has_scoped_id(const commit::Store& store, const Tables& tables, Position position) {
  return position.value > commit::peek_word(store, tables.hold(0), kScopesBegun).version;
}

// Payers of several slots can pay one account with the same ID in the same millisecond. The LSN
// separates their payments.
HoldKey key_of_moved_sums(const PaymentInfo& record, bool is_scoped, uint64_t name) {
  HoldKey key = HoldKey::of_moved_refunds(record, name);
  const uint64_t words[] = {key.words[1], record.position.lsn()};
  if (is_scoped) key.words[1] = base::hash_bytes(words, sizeof words);
  return key;
}

Result<SumsCell> read_sums(const HoldTable& table, const HoldKey& key) {
  SumsCell found{key};
  const auto cell = table.recall(key, found.home);
  if (!cell) return cell.error();
  found.sums = refunded_in(*cell);
  // Sums from the disk get a new cell. That commit writes the home, as it was read before them.
  if (cell->index != HoldCell::kOnDisk) found.cell = *cell;
  return found;
}

Result<Refunded> read_moved_refunds(const commit::Store& store, const Tables& tables,
                                    const PaymentInfo& original) {
  Refunded sums{};
  const SlotTable slots(store);
  const auto postings = postings_of(original);
  for (uint32_t i = 0; i < postings.size(); ++i) {
    const uint32_t account = postings[i].account.index;
    if (account >= tables.account_count() || first_posting_of(postings, account) != i) continue;
    const uint64_t traits = commit::peek_word(store, tables.account(account), kTraits).value;
    if ((traits & (kNamed | kTransit)) != kNamed) continue;
    const SlotState state = slots.state(slot_in_traits(traits));
    if (state.epoch == 0 || state.group != slots.head().group) continue;
    const bool is_scoped = has_scoped_id(store, tables, original.position);
    const auto moved = read_sums(HoldTable(store, tables),
                                 key_of_moved_sums(original, is_scoped, traits >> kNameShift));
    if (!moved) return moved.error();
    sums = add_sums(sums, moved->sums);
  }
  return sums;
}

Result<void> check_sums_are_here(const commit::Store& store, const Tables& tables,
                                 const PaymentInfo& original) {
  const SlotTable slots(store);
  const SlotHead head = slots.head();
  if (!head.is_placed() || !check_refundable(original)) return {};
  const auto postings = postings_of(original);
  const bool do_payers_count = std::ranges::count(postings, Side::debit, &Posting::side) > 1 &&
                               std::ranges::count(postings, Side::credit, &Posting::side) > 1;
  for (const Posting& posting : postings) {
    if (posting.amount == 0 || (posting.side == Side::debit && !do_payers_count)) continue;
    const uint64_t traits = peek_traits(store, tables, posting.account.index);
    if (traits & kTransit || slots.state(slot_in_traits(traits)).group != head.group)
      return base::error_of(Code::slot_moved,
                            "another group counts refunds of this payment. Ask a gateway");
  }
  return {};
}

Result<void> write_sums(Holds& holds, commit::WriteSet& set, const SumsCell& after) {
  // A cell whose sums are on disk too counts as free, so this commit may have given it away.
  const bool has_cell = after.cell.index != 0 && !holds.is_taken_in(set, after.cell);
  const Result<HoldCell> cell = has_cell ? after.cell : holds.take_cell(set, after.key, after.home);
  if (!cell) return cell.error();
  // Also if they are unchanged: a run can then be rebuilt from this record alone.
  holds.put(set, *cell, kHoldInfo, kRefundsState);
  for (uint32_t i = 0; i < 2; ++i) holds.put(set, *cell, kHoldKey + i, after.key.words[i]);
  for (uint32_t i = 0; i < after.sums.size(); ++i)
    if (after.sums[i] != 0 || cell->image.value[kRefunded + i] != 0)
      holds.put(set, *cell, kRefunded + i, static_cast<uint64_t>(after.sums[i]));
  return {};
}

Refunded add_sums(const Refunded& one, const Refunded& other) {
  Refunded sums;
  std::ranges::transform(one, other, sums.begin(), [](Amount first, Amount second) {
    return static_cast<Amount>(std::clamp<WideAmount>(WideAmount{first} + second, 0, INT64_MAX));
  });
  return sums;
}

}  // namespace casbook::book
