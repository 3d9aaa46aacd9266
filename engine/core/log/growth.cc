#include "log/growth.h"

#include <filesystem>

#include "arena/sparse_file.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/probe.h"
#include "commit/read.h"
#include "log/record.h"

namespace casbook::log {

using arena::CellTable;
using arena::Doublings;
using arena::GrowingTable;
using arena::kDoublingsWord;

namespace {

commit::Unit unit_of_doublings(const commit::Store& store) {
  return store.mapping().first_cells(CellTable::holds).first_unit;
}

Doublings load_doublings(const base::AtomicU64& word) {
  return {word.load_acquire()};  // [growth]
}

void raise_doublings(base::AtomicU64& word, Doublings wanted) {
  // Progress: a failed CAS means that a count has risen, which it does only a few times.
  // [growth] Release: a thread that sees the new sizes also sees the formatted cells.
  for (Doublings seen = load_doublings(word); !seen.covers(wanted); seen = load_doublings(word))
    if (word.cas_acq_rel(seen.word, seen.unite(wanted).word)) return;  // [growth]
}

// Relaxed: [growth] orders these stores. A late thread stores the value that a cell already has.
void format_new_cells(const commit::Store& store, Doublings from, Doublings to) {
  const arena::FixedHeader& header = store.mapping().header();
  for (uint32_t index = 0; index < arena::kCellTableCount; ++index) {
    const auto table = static_cast<CellTable>(index);
    const uint32_t words = store.words_in(table);
    const arena::CellTableExtent extent = arena::extent_after(header, table, to);
    for (uint64_t cell = arena::extent_after(header, table, from).count; cell < extent.count;
         ++cell)
      store.cell(extent.first_unit + cell * commit::units_of(words))
          .word_count.store_relaxed(words);
  }
}

uint64_t bit_of_table(GrowingTable table) { return uint64_t{1} << static_cast<uint32_t>(table); }

}  // namespace

Doublings read_doublings(const commit::Store& store) {
  if (!store.mapping().geometry().grows_in_place) return {};
  return {commit::peek_word(store, unit_of_doublings(store), kDoublingsWord).value};
}

Result<void> allocate_tables(const commit::Store& store, Doublings doublings,
                             arena::MemoryLimit limit) {
  const arena::Mapping& mapping = store.mapping();
  const Doublings from = load_doublings(mapping.growth().allocated);
  if (!mapping.reserved_doublings().covers(doublings))
    return base::error_of(Code::damaged, "a table would be larger than the book's file allows");
  if (from.covers(doublings)) return {};
  const Doublings to = from.unite(doublings);
  const uint64_t bytes = arena::count_used_bytes(mapping.header(), to) -
                         arena::count_used_bytes(mapping.header(), from);
  const std::string directory = std::filesystem::path(mapping.path()).parent_path();
  if (auto room = arena::expect_memory(directory, bytes, limit); !room) return room;
  if (!arena::try_allocate_ranges(mapping, from, to))
    return base::error_of(Code::no_memory, "the book cannot get more memory in " + directory);
  base::fault_point(base::FaultPoint::growth_after_allocation);
  format_new_cells(store, from, to);
  raise_doublings(mapping.growth().allocated, to);
  return {};
}

Result<void> allocate_for_record(const commit::Store& store, const uint64_t* words) {
  if (static_cast<Kind>(words[1] >> 32 & 0xff) != Kind::move_horizon ||
      count_changes(words[1]) != 1)
    return {};
  const uint64_t* const first = words + kRecordHeadWords;
  const Change change{first[0], first[1], first[2], first[3]};
  if (change.where != commit::make_where(unit_of_doublings(store), kDoublingsWord, Mode::set))
    return {};
  return allocate_tables(store, {change.new_value});
}

void approve_growth(const commit::Store& store, Doublings doublings) {
  arena::GrowthLine& growth = store.mapping().growth();
  CASBOOK_ASSERT(load_doublings(growth.allocated).covers(doublings));
  base::fault_point(base::FaultPoint::growth_before_approval);
  raise_doublings(growth.approved, doublings);
  base::fault_point(base::FaultPoint::growth_after_approval);
}

bool has_approved_growth(const commit::Store& store) {
  const arena::Mapping& mapping = store.mapping();
  if (!mapping.geometry().grows_in_place) return false;
  const Doublings approved = load_doublings(mapping.growth().approved);
  return !mapping.doublings().covers(approved) &&
         load_doublings(mapping.growth().allocated).covers(approved);
}

void commit_growth(LogWriter& writer) {
  const commit::Store& store = writer.store();
  if (!has_approved_growth(store)) return;
  const commit::Unit unit = unit_of_doublings(store);
  commit::CellImage head;
  commit::read_cell(store, writer.executor(), unit, kDoublingsWord + 1, head);
  const Doublings before{head.value[kDoublingsWord]};
  const Doublings after = before.unite(load_doublings(store.mapping().growth().approved));
  if (after == before) return;
  commit::WriteSet set;
  set.describe(Kind::move_horizon, base::wall_clock_ms());
  set.set(unit, kDoublingsWord, head.version, after.word, before.word);
  (void)writer.commit(set);  // LINEARIZATION POINT of the growth
}

// Relaxed, here and below: the offer only chooses between two refusals.
void offer_growth(const commit::Store& store, GrowingTable table, bool is_offered) {
  base::AtomicU64& word = store.mapping().growth().offered;
  const uint64_t before = word.load_relaxed();
  const uint64_t after = is_offered ? before | bit_of_table(table) : before & ~bit_of_table(table);
  if (after != before) word.store_relaxed(after);
}

bool is_growth_offered(const commit::Store& store, GrowingTable table) {
  return (store.mapping().growth().offered.load_relaxed() & bit_of_table(table)) != 0;
}

bool is_growth_urged(const commit::Store& store, GrowingTable table) {
  const arena::Mapping& mapping = store.mapping();
  return load_doublings(mapping.growth().urged).of(table) > mapping.count_doublings(table);
}

// A request for another table that this overwrites is repeated by its caller.
void forget_urge(const commit::Store& store, GrowingTable table) {
  base::AtomicU64& word = store.mapping().growth().urged;
  word.store_relaxed(load_doublings(word).with(table, 0).word);
}

Error refuse_for_room(LogWriter& writer, GrowingTable table, uint32_t seen_doublings,
                      const char* advice) {
  const commit::Store& store = writer.store();
  // The daemon cannot commit while all sessions are taken.
  commit_growth(writer);
  if (!is_growth_offered(store, table) && store.mapping().count_doublings(table) == seen_doublings)
    return base::error_of(Code::book_full, advice);
  raise_doublings(store.mapping().growth().urged, Doublings{}.with(table, seen_doublings + 1));
  return base::error_for(base::Reason::awaiting_growth, "", arena::traits_of(table).name);
}

}  // namespace casbook::log
