#include "book/audit/book_copy.h"

#include <algorithm>

#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/hold_table.h"
#include "book/accounts/settings.h"
#include "book/accounts/slot_table.h"
#include "book/ids/id_entry.h"
#include "book/spill/spill_state.h"
#include "commit/fresh_cells.h"
#include "log/incarnations.h"

namespace casbook::book {

using arena::CellTable;
using commit::CellImage;
using commit::put_word;

namespace {

CellImage read_table_cell(const commit::Store& store, Unit unit, CellTable table) {
  commit::Executor executor(store);
  CellImage image;
  commit::read_cell(store, executor, unit, store.words_in(table), image);
  return image;
}

Error too_few(const char* limit, uint64_t opened) {
  return base::bad_argument(std::string(limit) + ": expected at least " + std::to_string(opened) +
                            ", the number already opened");
}

}  // namespace

int64_t read_book_date(const commit::Store& store) {
  const Tables tables(store);
  const int64_t now_ms = base::wall_clock_ms();
  return now_ms - Age(store, tables).clock_ahead_ms(now_ms);
}

Result<void> copy_book(const commit::Store& from, const commit::Store& to, int64_t date_ms) {
  if (auto copied = copy_accounts(from, to); !copied) return copied;
  if (auto copied = copy_directory(from, to); !copied) return copied;
  const uint64_t spilled = read_spill_state(from, Tables(from)).spilled;
  IdCopy ids(from, to, date_ms);
  ids.keep_gone();
  const auto entered = ids.visit([&](const StoredId& id) -> Result<void> {
    if (id.position > spilled) return ids.enter(id);
    ids.leave_out(id);
    return {};
  });
  ids.finish();
  if (auto copied = copy_table_unless(entered, from, to, CellTable::payments); !copied)
    return copied;
  return copy_later_tables(from, to);
}

Result<void> copy_accounts(const commit::Store& from, const commit::Store& to) {
  const Tables old(from), tables(to);
  const auto copy = [&](Unit source, Unit target, CellTable table) {
    put_cell(to, target, read_table_cell(from, source, table));
  };
  copy(old.book(), tables.book(), CellTable::book);
  // Also copy the time at which this host saw the last tick.
  const base::AtomicPair& seen = from.control().tick_seen;
  to.control().tick_seen.lo.initialise(seen.lo.load_relaxed());
  to.control().tick_seen.hi.initialise(seen.hi.load_relaxed());
  const uint64_t ledgers = commit::peek_word(from, old.book(), kLedgersOpened).value;
  const uint64_t accounts = commit::peek_word(from, old.book(), kAccountsOpened).value;
  if (ledgers > tables.ledger_count()) return too_few("ledgers", ledgers);
  if (accounts > tables.account_count()) return too_few("accounts", accounts);
  for (uint64_t i = 0; i < ledgers; ++i) copy(old.ledger(i), tables.ledger(i), CellTable::ledgers);
  for (uint64_t i = 0; i < accounts; ++i) {
    copy(old.account(i), tables.account(i), CellTable::accounts);
    copy(old.profile(i), tables.profile(i), CellTable::profiles);
  }
  return {};
}

// An account's hash is the same in both books.
Result<void> copy_directory(const commit::Store& from, const commit::Store& to) {
  const Tables old(from);
  Result<void> entered;
  for (uint64_t b = 0; entered && b < old.directory_buckets(); ++b) {
    const CellImage bucket = read_table_cell(from, old.directory(b), CellTable::directory);
    for (uint32_t word = 0; entered && word < 2 * kDirectoryEntries; word += 2)
      if (const uint64_t account_1 = bucket.value[word + 1]; account_1 != 0)
        entered = enter_account(to, bucket.value[word], account_1, bucket.word_version[word + 1]);
  }
  return copy_table_unless(entered, from, to, CellTable::directory);
}

Result<void> enter_account(const commit::Store& to, uint64_t hash, uint64_t account_1,
                           uint64_t version) {
  const Tables tables(to);
  const uint64_t buckets = tables.directory_buckets(), home = base::reduce(hash, buckets);
  for (uint64_t k = 0; k < std::min<uint64_t>(kDirectoryChainMax, buckets); ++k) {
    const Unit unit = tables.directory((home + k) % buckets);
    for (uint32_t i = 0; i < kDirectoryEntries; ++i) {
      if (to.cell(unit).word(2 * i + 1).lo.load_relaxed() != 0) continue;
      put_word(to, unit, 2 * i, hash, version);
      put_word(to, unit, 2 * i + 1, account_1, version);
      return {};
    }
  }
  return base::bad_argument("accounts: the limit is too small to index the existing account IDs");
}

Result<void> IdCopy::visit(const std::function<Result<void>(const StoredId&)>& take) const {
  const commit::IdBucket& shape = old_.id_bucket();
  Result<void> taken;
  for (uint64_t b = 0; taken && b < old_.payment_buckets(); ++b) {
    if (from_.cell(old_.payments(b)).state.load_relaxed() == 0) continue;
    const CellImage bucket = read_table_cell(from_, old_.payments(b), CellTable::payments);
    visit_ids(bucket, shape, [&](uint32_t entry) {
      const uint32_t answer_word = word_of(entry, kIdAnswer);
      if (taken)
        taken = take({.form = whole_form_of(bucket, entry, shape.entries),
                      .answer = bucket.value[answer_word],
                      .content = bucket.value[word_of(entry, kIdContent)],
                      .position = bucket.word_version[answer_word]});
    });
  }
  return taken;
}

Result<void> IdCopy::enter(const StoredId& id) {
  if (try_enter(id, kIdChainMax)) return {};
  return base::bad_argument("payments: the limit is too small for the payment IDs in memory");
}

void IdCopy::leave_out(const StoredId& id) {
  if (const int64_t date_ms = date_of(id.form, latest_date_ms()); date_ms >= 0)
    raise_gone(static_cast<uint64_t>(date_ms), id.position);
}

void IdCopy::raise_gone(uint64_t date_ms, uint64_t version) {
  gone_ = std::max(gone_, date_ms);
  gone_version_ = std::max(gone_version_, version);
}

void IdCopy::keep_gone(std::optional<int64_t> future_ms) {
  for (uint64_t b = 0; b < old_.payment_buckets(); ++b) {
    const commit::WordImage gone = commit::peek_word(from_, old_.payments(b), kGone);
    if (gone.value == 0) continue;
    const bool is_replaced = future_ms && static_cast<int64_t>(gone.value) > latest_date_ms();
    raise_gone(is_replaced ? static_cast<uint64_t>(*future_ms) : gone.value, gone.version);
  }
}

void IdCopy::finish() const {
  for (uint64_t b = 0; gone_ != 0 && b < new_.payment_buckets(); ++b)
    put_word(to_, new_.payments(b), kGone, gone_, gone_version_);
}

// Sets OVER in the buckets that the ID goes past.
bool IdCopy::try_enter(const StoredId& id, uint32_t buckets_max) {
  const commit::IdBucket& shape = new_.id_bucket();
  PaymentIds::Key key;
  key.form = id.form;
  ids_.hash_form(key);
  const uint32_t needed = id.form.is_long() ? 2 : 1;
  const int64_t date = date_of(id.form, latest_date_ms());
  for (uint32_t k = 0; k < buckets_max; ++k) {
    const Unit unit = ids_.bucket(key, k);
    commit::Cell& cell = to_.cell(unit);
    uint64_t prints = cell.word(kSummary).lo.load_relaxed();
    uint32_t room[2] = {}, found = 0;
    for (uint32_t i = 0; i < shape.entries && found < needed; ++i)
      if (shape.print_at(prints, i) == 0) room[found++] = i;
    if (found < needed) {
      if (k + 1 == buckets_max) return false;
      const uint64_t over = cell.word(kOver).lo.load_relaxed();
      put_word(to_, unit, kOver,
               std::max(over, static_cast<uint64_t>(std::max({date, date_ms_, int64_t{1}}))),
               id.position);
      continue;
    }
    const auto put = [&](uint32_t entry, uint64_t low, uint64_t high, uint64_t answer,
                         uint64_t content) {
      const uint64_t words[kIdEntryWords] = {low, high, answer, content};
      for (uint32_t i = 0; i < kIdEntryWords; ++i)
        put_word(to_, unit, word_of(entry, i), words[i], id.position);
    };
    const auto& words = id.form.words;
    const uint64_t answer = id.answer & ~uint64_t{kContinuationMask};
    prints = shape.with_print(prints, room[0], key.fingerprint);
    put(room[0], words[0], words[1], needed == 2 ? answer | (room[1] + 1) : answer, id.content);
    if (needed == 2) {
      prints = shape.with_print(prints, room[1], shape.print_mask());
      put(room[1], words[2], words[3], 0, words[4]);
    }
    put_word(to_, unit, kSummary, prints, id.position);
    return true;
  }
  return false;
}

Result<void> copy_later_tables(const commit::Store& from, const commit::Store& to,
                               uint64_t ended_until) {
  const auto holds = carry_holds(from, to, ended_until);
  if (auto carried = copy_table_unless(holds, from, to, CellTable::holds); !carried) return carried;
  if (auto carried = carry_settings(from, to); !carried) return carried;
  carry_slots(from, to);
  log::carry_incarnations(from, to);
  return {};
}

Result<void> copy_table_unless(Result<void> entered, const commit::Store& from,
                               const commit::Store& to, CellTable table) {
  const arena::CellTableExtent source = from.mapping().cells(table);
  const arena::CellTableExtent target = to.mapping().cells(table);
  const uint32_t words = from.words_in(table);
  if (entered || entered.error().code != Code::bad_argument || source.count != target.count ||
      source.count != from.mapping().first_cells(table).count || words != to.words_in(table))
    return entered;
  commit::Executor executor(from);
  for (uint64_t index = 0; index < source.count; ++index) {
    const uint64_t offset = index * commit::units_of(words);
    commit::Cell& cell = to.cell(target.first_unit + offset);
    cell.state.initialise(0);
    for (uint32_t word = 0; word < words; ++word) {
      cell.word(word).lo.initialise(0);
      cell.word(word).hi.initialise(0);
    }
    CellImage image;
    commit::read_cell(from, executor, source.first_unit + offset, words, image);
    if (table == CellTable::holds && index == 0) image.value[kDoublings] = 0;
    put_cell(to, target.first_unit + offset, image);
  }
  return {};
}

}  // namespace casbook::book
