#include "book/audit/migration.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "book/accounts/hold_table.h"
#include "book/accounts/settings.h"
#include "book/accounts/slot_table.h"
#include "book/ids/id_entry.h"
#include "book/ids/payment_ids.h"
#include "book/spill/spill_state.h"
#include "commit/fresh_cells.h"
#include "log/incarnations.h"

namespace casbook::book {

namespace {

using arena::CellTable;
using commit::CellImage;
using commit::put_word;

class Migration {
 public:
  Migration(const commit::Store& from, const commit::Store& to)
      : from_(from), to_(to), old_(from), new_(to), ids_(to, new_), executor_(from) {}

  Result<MigrationTime> run(const std::optional<MigrationTime>& time);

 private:
  struct StoredId {
    IdForm form;
    uint64_t answer, content, position;
  };

  CellImage read(Unit unit, CellTable table) {
    CellImage image;
    commit::read_cell(from_, executor_, unit, from_.words_in(table), image);
    return image;
  }
  void copy(Unit from, Unit to, CellTable table) { put_cell(to_, to, read(from, table)); }
  MigrationTime read_time() const;
  void set_time(const MigrationTime& time);
  Result<void> carry_directory();
  bool enter_account(uint64_t hash, uint64_t account_1, uint64_t version);
  Result<void> carry_ids();
  Result<void> carry_bucket(Unit unit, bool takes_expired);
  Result<void> note_gone(const CellImage& bucket);
  bool enter_id(const StoredId& id);
  bool has_expired(const StoredId& id) const;

  const commit::Store& from_;
  const commit::Store& to_;
  const Tables old_, new_;
  const PaymentIds ids_;  // of `to`
  commit::Executor executor_;
  const SpillState spill_ = read_spill_state(from_, old_);
  // These use the new book's window, which may differ from the old one.
  int64_t date_ms_ = 0, horizon_date_ms_ = 0;
  uint64_t horizon_ = 0;
  // As in Age::was_expired(): release 0.1 evicted by date, and left no ticks.
  int64_t former_horizon_ms_ = 0;
  uint64_t first_tick_ = UINT64_MAX;
  uint64_t gone_ = 0, gone_version_ = 0;
};

Result<MigrationTime> Migration::run(const std::optional<MigrationTime>& time) {
  copy(old_.book(), new_.book(), CellTable::book);
  // Also copy the time at which this host saw the last tick.
  const base::AtomicPair& seen = from_.control().tick_seen;
  to_.control().tick_seen.lo.initialise(seen.lo.load_relaxed());
  to_.control().tick_seen.hi.initialise(seen.hi.load_relaxed());
  const uint64_t ledgers = commit::peek_word(from_, old_.book(), kLedgersOpened).value;
  const uint64_t accounts = commit::peek_word(from_, old_.book(), kAccountsOpened).value;
  if (ledgers > new_.ledger_count())
    return base::bad_argument("ledgers: expected at least " + std::to_string(ledgers) +
                              ", the number already opened");
  if (accounts > new_.account_count())
    return base::bad_argument("accounts: expected at least " + std::to_string(accounts) +
                              ", the number already opened");
  for (uint64_t i = 0; i < ledgers; ++i) copy(old_.ledger(i), new_.ledger(i), CellTable::ledgers);
  for (uint64_t i = 0; i < accounts; ++i) {
    copy(old_.account(i), new_.account(i), CellTable::accounts);
    copy(old_.profile(i), new_.profile(i), CellTable::profiles);
  }
  if (auto carried = copy_table_unless(carry_directory(), from_, to_, CellTable::directory);
      !carried)
    return carried.error();
  set_time(time ? *time : read_time());
  if (auto carried = copy_table_unless(carry_ids(), from_, to_, CellTable::payments); !carried)
    return carried.error();
  const auto holds = carry_holds(from_, to_, horizon_);
  if (auto carried = copy_table_unless(holds, from_, to_, CellTable::holds); !carried)
    return carried.error();
  if (auto carried = carry_settings(from_, to_); !carried) return carried.error();
  carry_slots(from_, to_);
  log::carry_incarnations(from_, to_);
  return MigrationTime{date_ms_, horizon_};
}

MigrationTime Migration::read_time() const {
  const Age age(to_, new_);
  const int64_t now_ms = base::wall_clock_ms();
  return {now_ms - age.clock_ahead_ms(now_ms), age.peek_horizon()};
}

void Migration::set_time(const MigrationTime& time) {
  date_ms_ = time.date_ms, horizon_ = time.horizon;
  horizon_date_ms_ = date_ms_ - static_cast<int64_t>(to_.mapping().geometry().window_ms);
  if (horizon_ != 0) return;
  const CellImage book = read(old_.book(), CellTable::book);
  former_horizon_ms_ = std::min(static_cast<int64_t>(book.value[kFormerHorizon]), horizon_date_ms_);
  for (uint32_t i = kMarks; i < kAgeWordsEnd; ++i)
    if (book.word_version[i] != 0) first_tick_ = std::min(first_tick_, book.word_version[i]);
}

Result<void> Migration::carry_directory() {
  for (uint64_t b = 0; b < old_.directory_buckets(); ++b) {
    const CellImage bucket = read(old_.directory(b), CellTable::directory);
    for (uint32_t i = 0; i < kDirectoryEntries; ++i) {
      const uint64_t account_1 = bucket.value[2 * i + 1];
      if (account_1 == 0) break;
      if (!enter_account(bucket.value[2 * i], account_1, bucket.word_version[2 * i + 1]))
        return base::bad_argument(
            "accounts: the limit is too small to index the existing account IDs");
    }
  }
  return {};
}

// Inserts an account where Accounts::locate() will search. Its hash is the same in both books.
bool Migration::enter_account(uint64_t hash, uint64_t account_1, uint64_t version) {
  const uint64_t buckets = new_.directory_buckets(), home = base::reduce(hash, buckets);
  for (uint64_t k = 0; k < std::min<uint64_t>(kDirectoryChainMax, buckets); ++k) {
    const Unit unit = new_.directory((home + k) % buckets);
    for (uint32_t i = 0; i < kDirectoryEntries; ++i) {
      if (to_.cell(unit).word(2 * i + 1).lo.load_relaxed() != 0) continue;
      put_word(to_, unit, 2 * i, hash, version);
      put_word(to_, unit, 2 * i + 1, account_1, version);
      return true;
    }
  }
  return false;
}

Result<void> Migration::carry_ids() {
  for (const bool takes_expired : {false, true})
    for (uint64_t b = 0; b < old_.payment_buckets(); ++b)
      if (from_.cell(old_.payments(b)).state.load_relaxed() != 0)
        if (auto carried = carry_bucket(old_.payments(b), takes_expired); !carried) return carried;
  for (uint64_t b = 0; gone_ != 0 && b < new_.payment_buckets(); ++b)
    put_word(to_, new_.payments(b), kGone, gone_, gone_version_);
  return {};
}

Result<void> Migration::carry_bucket(Unit unit, bool takes_expired) {
  const commit::IdBucket& shape = old_.id_bucket();
  const CellImage bucket = read(unit, CellTable::payments);
  if (!takes_expired)
    if (auto noted = note_gone(bucket); !noted) return noted;
  for (uint32_t i = 0; i < shape.entries; ++i) {
    const uint64_t print = shape.print_at(bucket.value[kSummary], i);
    if (print == 0 || print == shape.print_mask()) continue;
    const uint32_t answer_word = word_of(i, kIdAnswer);
    const StoredId id{.form = whole_form_of(bucket, i, shape.entries),
                      .answer = bucket.value[answer_word],
                      .content = bucket.value[word_of(i, kIdContent)],
                      .position = bucket.word_version[answer_word]};
    if (has_expired(id) != takes_expired) continue;
    if (id.position > spill_.spilled && enter_id(id)) continue;
    if (!takes_expired)
      return base::bad_argument(
          "payments: the limit is too small for the payment IDs in the window");
    if (const int64_t date = date_of(id.form, date_ms_ + kFutureToleranceMs); date >= 0) {
      gone_ = std::max(gone_, static_cast<uint64_t>(date));
      gone_version_ = std::max(gone_version_, id.position);
    }
  }
  return {};
}

Result<void> Migration::note_gone(const CellImage& bucket) {
  uint64_t gone = bucket.value[kGone];
  if (gone == 0) return {};
  const uint64_t version = bucket.word_version[kGone];
  // The date was recorded while the clock was far ahead. Treat it as PaymentIds does.
  if (spill_.spilled == 0 && static_cast<int64_t>(gone) > date_ms_ + kFutureToleranceMs) {
    if (version > horizon_)
      return base::error_of(
          Code::payment_window_full,
          "the book has evicted payment IDs that are dated ahead of this host's clock. "
          "Wait for one window before you resize it");
    gone = static_cast<uint64_t>(std::max<int64_t>(horizon_date_ms_ + kFutureToleranceMs, 0));
  }
  gone_ = std::max(gone_, gone);
  gone_version_ = std::max(gone_version_, version);
  return {};
}

bool Migration::has_expired(const StoredId& id) const {
  if (id.position <= spill_.spilled) return true;
  if (spill_.first != 0 && id.position > spill_.first) return false;
  const int64_t date = date_of(id.form, date_ms_ + kFutureToleranceMs);
  if (id.position <= horizon_) return date < horizon_date_ms_;
  return id.position < first_tick_ && std::max(answer_time(id.answer), date) < former_horizon_ms_;
}

// Inserts an ID where PaymentIds::plan() will search: in the first bucket of its chain that has
// room. Sets OVER in the buckets before that one.
bool Migration::enter_id(const StoredId& id) {
  const commit::IdBucket& shape = new_.id_bucket();
  PaymentIds::Key key;
  key.form = id.form;
  ids_.hash_form(key);
  const uint32_t needed = id.form.is_long() ? 2 : 1;
  const int64_t date = date_of(id.form, date_ms_ + kFutureToleranceMs);
  for (uint32_t k = 0; k < kIdChainMax; ++k) {
    const Unit unit = ids_.bucket(key, k);
    commit::Cell& cell = to_.cell(unit);
    uint64_t prints = cell.word(kSummary).lo.load_relaxed();
    uint32_t room[2] = {}, found = 0;
    for (uint32_t i = 0; i < shape.entries && found < needed; ++i)
      if (shape.print_at(prints, i) == 0) room[found++] = i;
    if (found < needed) {
      if (has_expired(id)) return false;  // OVER would slow this bucket for a whole window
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

}  // namespace

Result<MigrationTime> migrate_book(const commit::Store& from, const commit::Store& to,
                                   const std::optional<MigrationTime>& time) {
  return Migration(from, to).run(time);
}

void carry_shorter_window(const commit::Store& from, const commit::Store& to) {
  const Tables tables(to);
  const uint64_t tick = commit::peek_word(to, tables.book(), kAge).version;
  const uint64_t window_ms = from.mapping().geometry().window_ms;
  if (tick == 0 || window_ms >= to.mapping().geometry().window_ms) return;
  CASBOOK_ASSERT(tables.hold_cells() != 0);
  const uint64_t recorded_ms = commit::peek_word(to, tables.hold(0), kTickWindow).value;
  if (recorded_ms == 0 || window_ms < recorded_ms)
    put_word(to, tables.hold(0), kTickWindow, window_ms, tick);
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
