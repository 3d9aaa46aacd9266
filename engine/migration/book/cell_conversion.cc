#include "migration/book/cell_conversion.h"

#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "book/accounts/accounts.h"
#include "book/accounts/slot_table.h"
#include "book/audit/book_copy.h"
#include "book/ids/id_entry.h"
#include "commit/fresh_cells.h"
#include "migration/book/twin_accounts.h"
#include "migration/formats/former_cells.h"

namespace casbook::migration {

namespace {

commit::WordImage read_book_word(const commit::Store& store, uint32_t word) {
  return commit::peek_word(store, book::Tables(store).book(), word);
}

commit::WordImage read_state_word(const commit::Store& store, uint32_t word) {
  return commit::peek_word(store, book::Tables(store).hold(0), word);
}

void put_state_word(const commit::Store& store, uint32_t word, uint64_t value, Position version) {
  commit::put_word(store, book::Tables(store).hold(0), word, value, version.value);
}

// The former directory has an account under the hash of its spelling.
Result<void> build_directory(const commit::Store& to) {
  const book::Tables tables(to);
  const book::Accounts accounts(to, tables);
  for (uint64_t index = 0; index < accounts.accounts_opened(); ++index) {
    const uint64_t version = commit::peek_word(to, tables.profile(index), book::kIdInfo).version;
    const uint64_t hash = accounts.hash_of(accounts.id_at(index));
    if (auto entered = book::enter_account(to, hash, index + 1, version); !entered) return entered;
  }
  return {};
}

// Only the former owners of a slot know whether it came without some of its IDs.
void await_left_ids(const commit::Store& to) {
  const book::SlotTable table(to);
  const auto has_sent_slots = [&](uint32_t group) {
    return table.group_word(group, book::kLastAttempt) != 0;
  };
  if (!table.head().is_placed() ||
      std::ranges::none_of(std::views::iota(1U, kGroupsMax + 1), has_sent_slots))
    return;
  const uint64_t word = commit::peek_word(to, table.unit(0), book::kLeftIds).value;
  commit::put_word(to, table.unit(0), book::kLeftIds, word | book::kAwaitsIds, table.version());
}

Result<void> convert_all_but_ids(const commit::Store& from, const commit::Store& to, Position last,
                                 uint64_t ended_holds_until) {
  CASBOOK_ASSERT(!from.mapping().geometry().is_converted());
  CASBOOK_ASSERT(to.mapping().geometry().is_converted());
  if (auto distinct = expect_no_twins(from); !distinct) return distinct;
  if (auto copied = book::copy_accounts(from, to); !copied) return copied;
  if (auto built = build_directory(to); !built) return built;
  if (auto copied = book::copy_later_tables(from, to, ended_holds_until); !copied) return copied;
  if (read_state_word(from, book::kScopesBegun).value < kHasScopes)
    put_state_word(to, book::kScopesBegun, kHasScopes, last);
  if (may_have_reused_ids(from)) put_state_word(to, book::kReuseHorizon, 1, last);
  await_left_ids(to);
  return {};
}

}  // namespace

Result<void> convert_cells(const commit::Store& from, const commit::Store& to, Position last,
                           int64_t date_ms) {
  if (auto converted = convert_all_but_ids(from, to, last, last.value); !converted)
    return converted;
  book::IdCopy ids(from, to, date_ms);
  ids.keep_gone();
  ids.raise_gone(static_cast<uint64_t>(std::max<int64_t>(date_ms, 0)), last.value);
  auto visited = ids.visit([&](const book::StoredId& id) {
    ids.leave_out(id);
    return Result<void>();
  });
  ids.finish();
  put_state_word(to, book::kSpillBegun, read_state_word(from, book::kSpillBegun).value + 1, last);
  put_state_word(to, book::kSpilled, last.value, last);
  return visited;
}

Result<void> convert_cells(const commit::Store& from, const commit::Store& to, Position last,
                           std::span<const book::SpillWords> entries) {
  if (auto converted = convert_all_but_ids(from, to, last, 0); !converted) return converted;
  put_state_word(to, book::kCopiedRing, 1, last);
  const int64_t date_ms = book::read_book_date(from);
  book::IdCopy ids(from, to, date_ms);
  ids.keep_gone(date_ms);
  for (const book::SpillWords& words : entries) {
    const book::SpillEntry entry(words.data());
    if (!entry.is_id()) continue;
    const uint64_t answer = book::pack_answer(entry.time_ms(), entry.code(), entry.form());
    if (auto entered = ids.enter({entry.form(), answer, entry.content(), entry.position()});
        !entered)
      return entered;
  }
  ids.finish();
  return {};
}

bool may_have_reused_ids(const commit::Store& former) {
  return has_finite_window(former.mapping().geometry()) || may_have_forgotten_ids(former) ||
         is_finite_window(read_state_word(former, kTickWindow).value) ||
         read_book_word(former, kSpellings).value == kSomeSpellings;
}

// Releases 0.4 and 0.5 wrote kReuseHorizon when they lengthened a window that IDs had left.
bool may_have_forgotten_ids(const commit::Store& former) {
  if (read_book_word(former, kEvictionDate).value != 0 ||
      read_state_word(former, book::kReuseHorizon).version != 0)
    return true;
  uint64_t window_ms = former.mapping().geometry().former_window_ms;
  if (const uint64_t before = read_state_word(former, kTickWindow).value; before != 0)
    window_ms = std::min(window_ms, before);
  // A payer ticked when a tick was due, and then evicted.
  const uint64_t age_ms = read_book_word(former, book::kAge).value + book::kDateToleranceMs;
  for (uint32_t word = kMarks; word < kMarksEnd; ++word)
    if (const commit::WordImage mark = read_book_word(former, word);
        mark.version != 0 && age_ms > mark.value + window_ms)
      return true;
  return false;
}

}  // namespace casbook::migration
