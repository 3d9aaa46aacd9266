#include "lease/table.h"

#include <cstring>

#include "base/error.h"
#include "base/hash.h"
#include "commit/fresh_cells.h"

namespace casbook::lease {

namespace {

uint64_t hash_with_seat(const Key& key) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;  // spreads the seats of a name evenly
  return key.hash + key.seat * kGoldenRatio;
}

bool has_key(const Slot& slot, const Key& key) {
  return slot[kKey] == key.word() && slot.name() == key.name;
}

// Tells by a few loads that a cell has another key; false where it may have this one or none.
// `name`: its whole words.
bool has_other_key(commit::Cell& cell, uint64_t key_word, std::span<const uint64_t> name,
                   uint64_t last_mask) {
  const commit::Word* const words = &cell.word(0);
  const uint64_t state = cell.state.load_acquire();  // [release]
  const uint64_t found = words[kKey].lo.load_relaxed();
  uint64_t difference = found ^ key_word;
  for (size_t i = name.size(); difference == 0 && i-- > 0; last_mask = UINT64_MAX)
    difference = (words[kText + i].lo.load_relaxed() ^ name[i]) & last_mask;
  base::acquire_fence();  // [lock] as in commit::read_cell()
  return found != 0 && difference != 0 && !commit::is_reference(state) &&
         cell.state.load_relaxed() == state;
}

}  // namespace

Table::Table(const commit::Store& store)
    : store_(store),
      first_(store.mapping().first_cells(arena::CellTable::leases).first_unit),
      count_(store.mapping().first_cells(arena::CellTable::leases).count) {}

Key Table::key_of(std::string_view name) const {
  return {name, base::hash_bytes(name.data(), name.size(), store_.mapping().geometry().hash_seed)};
}

Unit Table::home_of(const Key& key) const { return at(base::reduce(hash_with_seat(key), count_)); }

Unit Table::probe(const Key& key, commit::Probe place) const {
  if (place.part != 0) return at(commit::draw_cell(hash_with_seat(key), place, count_));
  return place.step < probe_count() ? probe(home_of(key), place.step) : kNoUnit;
}

bool Table::find(const Key& key, commit::Executor* executor, Slot& slot) const {
  const bool saw_one_part = base::mutated(base::Mutant::parts_counted_early) && doublings() == 0;
  slot.read(store_, executor, home_of(key));
  if (saw_one_part && slot[kKey] == 0) return false;
  if (slot[kKey] != 0 && has_key(slot, key)) return true;
  return slot.version() != 0 && find_behind_home(key, executor, slot);
}

[[gnu::noinline]] bool Table::find_behind_home(const Key& key, commit::Executor* executor,
                                               Slot& slot) const {
  const size_t bytes = key.name.size();
  if (bytes == 0 || bytes > kLeaseNameBytesMax) return false;
  uint64_t name[kNameWords] = {};
  std::memcpy(name, key.name.data(), bytes);
  const uint64_t last_mask = UINT64_MAX >> (8 - bytes % 8) % 8 * 8;
  Slot other;
  const auto read_unless_taken = [&](Unit unit) {
    if (has_other_key(store_.cell(unit), key.word(), {name, (bytes + 7) / 8}, last_mask)) return false;
    other.read(store_, executor, unit);
    return true;
  };
  // The parts are counted after the home was read, so they include each one that it knows.
  bool is_found = commit::Reach{slot[kInsertions] >> 8 << 8}.search(doublings(), [&](commit::Probe place) {
    return read_unless_taken(probe(key, place)) && has_key(other, key);
  });
  for (uint32_t k = 1; !is_found && slot[kKey] != 0 && k < probe_count(); ++k) {
    if (!read_unless_taken(probe(slot.unit(), k))) continue;
    if (other[kKey] == 0) break;  // never used: no key went past it
    is_found = has_key(other, key);
  }
  if (is_found) slot = other;
  return is_found;
}

// A rank stays as long as its token, so no commit has to check it again.
Unit Table::unit_of_ranked(const Lease& lease) const {
  const Unit unit = lease.place & ~kRankMask;
  if (!is_lease(unit)) return kNoUnit;
  Slot slot;
  slot.read(store_, nullptr, unit);
  const bool is_sibling = slot.lease().token == lease.token && slot.lease() != lease;
  return is_sibling ? kNoUnit : unit;
}

Result<void> carry_over(const commit::Store& from, const commit::Store& to) {
  const Table old_table(from), new_table(to);
  commit::Executor executor(from);
  const auto enter = [&](const Slot& slot) {
    const Unit home = new_table.home_of(new_table.key_of(slot.name()).at_seat(slot.seat()));
    for (uint32_t k = 0; k < new_table.probe_count(); ++k) {
      const Unit unit = new_table.probe(home, k);
      if (to.cell(unit).word(kKey).lo.load_relaxed() != 0) continue;
      commit::CellImage image;
      commit::read_cell(from, executor, slot.unit(), kCellWordsMax, image);
      if (to.mapping().geometry().grows_in_place) image.value[kInsertions] = 0;
      commit::put_cell(to, unit, image);
      return true;
    }
    return false;
  };
  for (const bool is_held : {true, false})
    for (uint64_t i = 0; i < old_table.count(); ++i) {
      if (from.cell(old_table.at(i)).state.load_relaxed() == 0) continue;
      Slot slot;
      slot.read(from, &executor, old_table.at(i));
      if (slot[kKey] == 0 || slot.is_free() == is_held) continue;
      if (!enter(slot) && is_held)
        return base::bad_argument(
            "leases: the limit is too small for the leases that are held. Give a larger --leases");
    }
  return {};
}

namespace {

std::string look_at_words(const commit::Store& store, const Slot& slot) {
  if ((slot[kKey] & 0xff) > kLeaseNameBytesMax || slot[kKey] >> 8 > kSharedLease)
    return "invalid name length of " + std::to_string(slot[kKey]) + " bytes";
  if (!slot.has_holder()) return "";
  const arena::AttachmentRef holder{slot[kHolder]};
  // An earlier file of the book, or another host's, may have had more attachments.
  const bool is_attached =
      holder.value != kDetached && slot[kIncarnation] == store.mapping().header().incarnation;
  if (is_attached && holder.index() >= store.mapping().geometry().attachments)
    return "held by attachment " + std::to_string(holder.index()) + ", which does not exist";
  if (slot.count() == 0 || slot.name().empty()) return "held, without a count or a name";
  if (slot.name().size() + slot.value_bytes() > kLeaseTextBytesMax)
    return "invalid value length of " + std::to_string(slot.value_bytes()) + " bytes";
  return slot.is_shared() ? "held both shared and exclusively" : "";
}

// Reads other cells too: the answer counts only if `slot` has not changed meanwhile.
std::string look_at_shares(const Table& table, const Slot& slot) {
  const Key key = table.key_of(slot.name());
  if (slot.is_shared()) {
    uint32_t count = 0;
    table.for_each_holder(key, nullptr, [&](const Slot&) { ++count; });
    if (count != 0 && count == slot.shares().count) return "";
    return "counts " + std::to_string(slot.shares().count) + " shares, but has " +
           std::to_string(count);
  }
  if (slot.seat() == 0 || !slot.has_holder()) return "";
  Slot own;
  const bool is_counted = table.find(key, nullptr, own) && own.shares().seats >= slot.seat();
  return is_counted ? "" : "is a share that its lease does not count";
}

}  // namespace

void check_leases(const commit::Store& store, base::Findings& findings) {
  const Table table(store);
  for (uint64_t i = 0; i < table.count() && !findings.is_full(); ++i)
    findings.check([&]() -> std::string {
      Slot slot, again;
      slot.read(store, nullptr, table.at(i));
      std::string wrong = look_at_words(store, slot);
      if (wrong.empty()) wrong = look_at_shares(table, slot);
      if (wrong.empty()) return "";
      again.read(store, nullptr, table.at(i));
      return again.version() == slot.version() ? "lease " + std::to_string(i) + ": " + wrong : "";
    });
}

}  // namespace casbook::lease
