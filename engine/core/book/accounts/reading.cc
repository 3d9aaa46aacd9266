#include "book/accounts/reading.h"

#include <algorithm>

#include "book/accounts/hold_table.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/shown_payments.h"
#include "book/accounts/slot_check.h"
#include "log/incarnations.h"

namespace casbook::book {

namespace {

constexpr uint32_t kBalanceWords = 2;
constexpr size_t kAhead = 16;  // accounts on their way from memory at the same time

Error missing(Account account) {
  return {.code = Code::account_missing, .detail = {}, .account = account};
}

Result<log::Snapshot> snapshot(const commit::Store& store, const log::UnitList& units,
                               Position at) {
  return at.value == 0 ? log::take_snapshot(store, units, kBalanceWords)
                       : log::take_snapshot_at(store, units, kBalanceWords, at);
}

[[gnu::noinline]] Result<Balance> read_balance_slow(const commit::Store& store,
                                                    const Tables& tables, Account account) {
  const SlotTable slots(store);
  // Progress: another round means a commit on the table of slots.
  for (;;) {
    const uint64_t version = slots.version();
    commit::CellImage image;
    commit::peek_cell(store, tables.account(account.index), 3, image);
    if (!(image.value[kTraits] & kOpened)) return Code::account_missing;
    const auto readable = check_readable(slots, version, image.value[kTraits]);
    if (!readable) continue;
    if (!*readable) return readable->error();
    return Balance{static_cast<Amount>(image.value[kAvailable]),
                   static_cast<Amount>(image.value[kHeld]),
                   {image.version}};
  }
}

// Checks that all accounts were served here since the table of slots had `version`.
Result<void> check_served(const commit::Store& store, const Tables& tables,
                          std::span<const Account> accounts, uint64_t version) {
  const SlotTable slots(store);
  for (const Account& account : accounts) {
    const uint64_t traits = commit::peek_word(store, tables.account(account.index), kTraits).value;
    const auto readable = check_readable(slots, version, traits);
    if (!readable || !*readable) return readable.value_or(Code::slot_moving);
  }
  return {};
}

Result<void> check_served_at(const commit::Store& store, const Tables& tables,
                             std::span<const Account> accounts, Position at) {
  const SlotTable slots(store);
  for (const Account& account : accounts) {
    const uint64_t traits = commit::peek_word(store, tables.account(account.index), kTraits).value;
    if ((traits & (kNamed | kTransit)) != kNamed) continue;
    const uint32_t slot = slot_in_traits(traits);
    const auto then = slots.state_at(slot, at);
    if (!then) return then.error();
    if (auto served = check_served_then(slots.head(), slot, *then); !served) return served;
  }
  return {};
}

// An ID from before the join has a second entry, with the same time, if its slot has been away.
Result<std::optional<IdAnswer>> find_placed_answer(const PaymentIds& ids, const PaymentId& id,
                                                   uint64_t placed, PayerSlot slot) {
  const auto own = ids.find(id, slot ? IdScope{*slot, placed} : IdScope{kSlotCount, placed, IdScope::kOthers});
  const auto older = ids.find(id, {0, placed, IdScope::kOlder});
  if (is_unreadable(own) || is_unreadable(older)) return spill_unreadable();
  if (!own) return older;
  const bool is_copy = older && older->time_ms == own->time_ms;
  if (slot) return is_copy ? older : own;
  const auto other = ids.find(id, {slot_in_content(own->content), placed, IdScope::kOthers});
  if (is_unreadable(other)) return spill_unreadable();
  if (other || (older && !is_copy)) return refuse_shared_id(id);
  return is_copy ? older : own;
}

}  // namespace

Result<Balance> read_balance(const commit::Store& store, const Tables& tables, Account account) {
  if (account.index >= tables.account_count()) return Code::account_missing;
  uint64_t values[3], version;
  if (commit::try_peek(store, tables.account(account.index), values, version)) {
    if ((values[kTraits] & (kOpened | kNamed)) == kOpened)
      return Balance{
          static_cast<Amount>(values[kAvailable]), static_cast<Amount>(values[kHeld]), {version}};
  }
  return read_balance_slow(store, tables, account);
}

Result<std::vector<Balance>> read_balances(const commit::Store& store, const Tables& tables,
                                           std::span<const Account> accounts, Position at) {
  log::UnitList units(accounts.size());
  std::vector<uint64_t> places;  // of each account in what is read
  places.reserve(accounts.size());
  const auto prefetch = [&](const Account& account) {
    if (account.index >= tables.account_count()) return;
    const Unit unit = tables.account(account.index);
    base::prefetch(&store.cell(unit));
    units.prefetch(unit);
  };
  for (size_t i = 0; i < accounts.size(); ++i) {
    if (i + kAhead < accounts.size()) prefetch(accounts[i + kAhead]);
    const Account& account = accounts[i];
    if (account.index >= tables.account_count()) return missing(account);
    const Unit unit = tables.account(account.index);
    if (!(commit::peek_word(store, unit, kTraits).value & kOpened)) return missing(account);
    places.push_back(units.add(unit));
  }
  const uint64_t slots_version = SlotTable(store).version();
  auto taken = snapshot(store, units, at);
  if (!taken) return taken.error();
  if (slots_version != 0 && at.value == 0)
    if (auto served = check_served(store, tables, accounts, slots_version); !served)
      return served.error();
  if (slots_version != 0 && at.value != 0)
    if (auto served = check_served_at(store, tables, accounts, at); !served) return served.error();
  std::vector<Balance> balances;
  balances.reserve(accounts.size());
  for (const uint64_t place : places) {
    const size_t first = place * kBalanceWords;
    balances.push_back({static_cast<Amount>(taken->values[first]),
                        static_cast<Amount>(taken->values[first + 1]), taken->position});
  }
  return balances;
}

Result<BookSnapshot> read_book(const commit::Store& store, const Tables& tables,
                               const Accounts& accounts, Position at) {
  constexpr uint32_t kWords = 3;
  log::UnitRange range;
  const auto scan = [&] {
    // Accounts that are opened and paid during the scan belong to it: some of them are foreseen.
    const uint64_t opened = accounts.accounts_opened();
    range = {tables.account(0), std::min(opened + 64 + opened / 16, tables.account_count()), 1};
    return at.value == 0 ? log::take_snapshot(store, range, kWords)
                         : log::take_snapshot_at(store, range, kWords, at);
  };
  auto taken = scan();
  // Progress: more were opened than foreseen.
  while (taken && accounts.accounts_opened() > range.count) taken = scan();
  if (!taken) return taken.error();
  BookSnapshot book;
  book.position = taken->position;
  book.accounts.reserve(std::min(range.count, accounts.accounts_opened()));
  for (uint64_t i = 0; i < range.count; ++i) {
    const uint64_t* words = &taken->values[i * kWords];
    if (!(words[kTraits] & kOpened)) continue;  // opened later
    book.accounts.push_back(
        {{static_cast<uint32_t>(i), static_cast<uint32_t>(words[kTraits] & kLedgerMask)},
         static_cast<Amount>(words[kAvailable]),
         static_cast<Amount>(words[kHeld])});
  }
  return book;
}

uint64_t peek_traits(const commit::Store& store, const Tables& tables, uint32_t account) {
  if (account >= tables.account_count()) return 0;
  return commit::peek_word(store, tables.account(account), kTraits).value;
}

void add_ledgers(const commit::Store& store, const Tables& tables, PaymentInfo& payment) {
  for (Posting& posting : std::span(payment.postings).first(payment.posting_count))
    if (posting.account.index < tables.account_count())
      posting.account.ledger = peek_traits(store, tables, posting.account.index) & kLedgerMask;
  for (const Posting& posting : postings_of(payment))
    if (posting.account.index == payment.hold.account.index) payment.hold.account = posting.account;
}

Result<PaymentInfo> look_up(const commit::Store& store, const Tables& tables, const PaymentIds& ids,
                            const PaymentId& id, PayerSlot slot) {
  const SlotHead head = SlotTable(store).head();
  // Before the id, which a crossing that ends writes anew.
  const bool is_crossing = head.is_placed() && HoldTable(store, tables).has_crossing(id, slot);
  const auto found = head.is_placed() ? find_placed_answer(ids, id, head.placed, slot) : ids.find(id);
  if (!found) return found.error();
  const std::optional<IdAnswer>& answer = *found;
  if (is_unreadable(answer)) return spill_unreadable();
  if (!answer && is_crossing) return PaymentInfo{.id = id, .refusal = Code::outcome_unknown};
  const bool is_unpaid = !answer || (answer->code != 0 && answer->code != kCrossing);
  if (is_unpaid && head.awaits_ids) return awaiting_ids_refusal();
  if (!answer) return Code::payment_missing;
  PaymentInfo info;
  log::Record record;
  const bool held =
      log::fetch(store, Position{answer->position}.lsn(), record) == log::Fetch::got &&
      record.position.value == answer->position && find_payment(tables, record, id, info);
  // Of a payment across groups that is under way or was refused, the record is of its hold.
  if (held && info.executed == (answer->code == 0)) {
    add_ledgers(store, tables, info);
    info.incarnation = log::incarnation_if_settled(store, info.position);
    return info;
  }
  info = {};
  info.id = id;
  info.executed = answer->code == 0;
  info.refusal = static_cast<Code>(answer->code);
  info.position = {answer->position};
  info.time_ms = answer->time_ms;
  info.incarnation = log::incarnation_if_settled(store, info.position);
  return info;
}

void append_history(const Tables& tables, const log::Record& record, Account account,
                    std::vector<HistoryLine>& lines) {
  if (!find_change(record, tables.account(account.index), kAvailable)) return;
  for (const PaymentInfo& payment : read_shown_payments(tables, record))
    if (const auto line = line_of(payment, account.index)) lines.push_back(*line);
}

Result<std::vector<HistoryLine>> read_history(const commit::Store& store, const Tables& tables,
                                              Account account, Position from, uint32_t count_max) {
  if (account.index >= tables.account_count()) return Code::account_missing;
  std::vector<HistoryLine> lines;
  log::Record record;
  uint64_t lsn = std::max(from.lsn(), log::log_floor(store));
  while (lines.size() < count_max) {
    const log::Fetch result = log::fetch(store, lsn, record);
    if (result == log::Fetch::end) break;
    if (result == log::Fetch::damaged) return Code::damaged;
    if (result == log::Fetch::overrun) {
      if (!lines.empty()) return Code::overrun;
      lsn = std::max(lsn + 1, log::log_floor(store));
      continue;
    }
    ++lsn;
    append_history(tables, record, account, lines);
  }
  for (HistoryLine& line : lines)
    line.payment.incarnation = log::incarnation_if_settled(store, line.payment.position);
  return lines;
}

}  // namespace casbook::book
