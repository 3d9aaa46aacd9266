#include "book/spill/spilled_entries.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "book/ids/id_entry.h"

namespace casbook::book {

namespace {

static_assert(SpillEntry::kSpilledCellWords == kReach);

using VisitEntry = std::function<Result<void>(const SpillEntry&)>;

struct CellRow {
  Unit first;
  uint64_t count;
  uint32_t words;  // of each cell
};

// Calls visit(index) for each cell that a commit after the position `after` may have written. Of
// the other cells it loads only the version. The tables are far larger than the cache, so it works
// in batches, whose loads overlap.
template <class Visit>
Result<void> visit_changed_cells(const commit::Store& store, CellRow row, uint64_t after,
                                 const Visit& visit) {
  constexpr uint64_t kBatchCells = 16;
  const uint64_t units = commit::units_of(row.words);
  const auto prefetch = [&](uint64_t index, uint64_t line) {
    base::prefetch(&store.cell(row.first + index * units + line));
  };
  for (uint64_t begin = 0; begin < row.count; begin += kBatchCells) {
    uint64_t changed[kBatchCells];
    size_t changed_count = 0;
    for (uint64_t index = begin; index < std::min(begin + kBatchCells, row.count); ++index) {
      prefetch(std::min(index + 2 * kBatchCells, row.count - 1), 0);
      changed[changed_count] = index;
      // Relaxed: a commit within the range has left its version or its lock, which is greater.
      changed_count += store.cell(row.first + index * units).state.load_relaxed() > after;
    }
    for (const uint64_t index : std::span(changed, changed_count))
      for (uint64_t line = 1; line < units; ++line) prefetch(index, line);
    for (const uint64_t index : std::span(changed, changed_count))
      if (auto visited = visit(index); !visited) return visited;
  }
  return {};
}

Result<void> scan_bucket(const commit::CellImage& bucket, const commit::IdBucket& shape,
                         SpillRange range, const VisitEntry& visit) {
  for (uint32_t i = 0; i < shape.entries; ++i) {
    const uint64_t print = shape.print_at(bucket.value[kSummary], i);
    if (print == 0 || print == shape.print_mask() ||
        !range.has(bucket.word_version[word_of(i, kIdAnswer)]))
      continue;
    const SpillWords words =
        encode_spilled_id(whole_form_of(bucket, i, shape.entries), answer_of(bucket, i));
    if (auto visited = visit(SpillEntry(words.data())); !visited) return visited;
  }
  return {};
}

}  // namespace

SpillWords encode_spilled_id(const IdForm& form, const IdAnswer& answer) {
  SpillWords words{pack_answer(answer.time_ms, answer.code, form), answer.position, answer.content};
  std::ranges::copy(form.words, words.begin() + 3);
  return words;
}

SpillWords encode_spilled_cell(const HoldCell& cell, uint64_t hash_seed) {
  CASBOOK_ASSERT(cell.is_spillable());
  const IdForm head{.kind =
                        cell.is_hold() ? SpillEntry::kEndedHoldKind : SpillEntry::kRefundSumsKind};
  const auto ended_ms = static_cast<int64_t>(cell.is_hold() ? cell.image.value[kHoldEndedMs] : 0);
  SpillWords words{pack_answer(ended_ms, 0, head), cell.last_change(),
                   hash_spilled_cell(HoldKey::of(cell), hash_seed),
                   cell.is_hold() ? cell.placed() : cell.image.word_version[kRefunded]};
  std::copy_n(cell.image.value, SpillEntry::kSpilledCellWords, words.begin() + 4);
  return words;
}

uint64_t hash_spilled_cell(const HoldKey& key, uint64_t hash_seed) {
  return base::hash_bytes(&key, sizeof key, hash_seed);
}

IdAnswer answer_of(const SpillEntry& entry) {
  CASBOOK_ASSERT(entry.is_id());
  return {entry.code(), entry.time_ms(), entry.position(), entry.content()};
}

HoldCell cell_of(const SpillEntry& entry) {
  CASBOOK_ASSERT(!entry.is_id());
  HoldCell cell{.index = HoldCell::kOnDisk};
  std::ranges::copy(entry.words().subspan(4), cell.image.value);
  cell.image.word_version[kHoldInfo] = entry.position();
  cell.image.word_version[cell.is_hold() ? kHoldContent : kRefunded] = entry.words()[3];
  return cell;
}

Result<int64_t> scan_tables(const commit::Store& store, SpillRange range, const VisitEntry& visit) {
  const Tables tables(store);
  const commit::IdBucket& shape = tables.id_bucket();
  uint64_t gone_ms = 0;
  commit::CellImage bucket;
  const auto visit_bucket = [&](uint64_t index) {
    commit::peek_cell(store, tables.payments(index), shape.words, bucket);
    gone_ms = std::max(gone_ms, bucket.value[kGone]);
    return scan_bucket(bucket, shape, range, visit);
  };
  const HoldTable holds(store, tables);
  const auto visit_hold = [&](uint64_t index) -> Result<void> {
    if (index == 0) return {};  // It has other state.
    const HoldCell cell = holds.read(static_cast<uint32_t>(index));
    if (!cell.is_spillable() || !range.has(cell.last_change())) return {};
    const SpillWords words = encode_spilled_cell(cell, store.mapping().geometry().hash_seed);
    return visit(SpillEntry(words.data()));
  };
  auto visited =
      visit_changed_cells(store, {tables.payments(0), tables.payment_buckets(), shape.words},
                          range.after, visit_bucket);
  if (visited)
    visited = visit_changed_cells(store, {tables.hold(0), holds.count(), kHoldWords}, range.after,
                                  visit_hold);
  if (!visited) return visited.error();
  return static_cast<int64_t>(gone_ms);
}

}  // namespace casbook::book
