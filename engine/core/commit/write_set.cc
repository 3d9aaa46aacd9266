#include "commit/write_set.h"

namespace casbook::commit {

void WriteSet::put_slow(const EntryValue& entry) {
  CASBOOK_ASSERT(count_ < kWideEntriesMax);
  uint32_t at = count_++;
  if (base::mutated(base::Mutant::unsorted_locks)) {
    entries_[at] = entry;
    return;
  }
  for (; at > 0 && entries_[at - 1].where > entry.where; --at) entries_[at] = entries_[at - 1];
  entries_[at] = entry;
  if (at > 0 && !follows(entries_[at - 1], entry.where, entry.a)) check_neighbours(at);
  if (at + 1 < count_ && !follows(entry, entries_[at + 1].where, entries_[at + 1].a))
    check_neighbours(at + 1);
}

std::span<const EntryValue> WriteSet::entries_of(Unit unit) const {
  const EntryValue* const end = entries_ + count_;
  if (count_ == 0 || end[-1].unit() < unit) return {end, end};
  const EntryValue* const first =
      std::partition_point(entries_, end, [&](const EntryValue& e) { return e.unit() < unit; });
  return {first, std::find_if(first, end, [&](const EntryValue& e) { return e.unit() != unit; })};
}

void WriteSet::amend(Unit unit, uint32_t word, uint64_t cell_version, uint64_t value,
                     uint64_t old_value) {
  // An insertion passes the same entries, and mostly they are few.
  const uint64_t where = make_where(unit, word, Mode::set);
  uint32_t at = count_;
  while (at > 0 && entries_[at - 1].where > where) --at;
  if (at > 0 && entries_[at - 1].where == where) {
    doomed_ |= entries_[at - 1].a != cell_version;
    entries_[at - 1].b = value;
    return;
  }
  // The words of a new hold come before the last entry, which is the reach of its home.
  const EntryValue added{where, cell_version, value, old_value};
  if (at == 0 || at + 1 != count_ || count_ == kWideEntriesMax ||
      !follows(entries_[at - 1], where, cell_version) ||
      !follows(added, entries_[at].where, entries_[at].a))
    return set(unit, word, cell_version, value, old_value);
  entries_[count_++] = entries_[at];
  entries_[at] = added;
  modes_ |= bit(Mode::set);
}

void WriteSet::merge(const WriteSet& later) {
  for (const EntryValue& entry : later.entries()) {
    if (entry.mode() == Mode::set)
      amend(entry.unit(), entry.word(), entry.a, entry.b, entry.c);
    else
      put(entry.where, entry.a, entry.b, entry.c);
  }
  doomed_ |= later.doomed_;
}

bool WriteSet::try_add(const WriteSet& other) {
  if (count_ + other.count_ > kEntriesMax) return false;
  for (const EntryValue& theirs : other.entries())
    for (const EntryValue& ours : entries())
      if (theirs.unit() == ours.unit()) return false;
  for (const EntryValue& entry : other.entries()) put(entry.where, entry.a, entry.b, entry.c);
  doomed_ |= other.doomed_;
  return true;
}

// Of the entry at `at` and the one before: a word is named once, a cell is strict or not, and its
// strict entries expect one version.
void WriteSet::check_neighbours(uint32_t at) {
  const EntryValue& one = entries_[at - 1];
  const EntryValue& other = entries_[at];
  if (one.unit() != other.unit()) return;
  CASBOOK_ASSERT(one.word() != other.word() || other.word() == kNoWord);
  CASBOOK_ASSERT(is_strict(one.mode()) == is_strict(other.mode()));
  if (is_strict(one.mode()) && one.a != other.a && !base::mutated(base::Mutant::mixed_versions))
    doomed_ = true;
}

}  // namespace casbook::commit
