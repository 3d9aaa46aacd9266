// Finding leases by name and seat: open addressing over the lease cells.
//
// A key's slot is its home or one of the next kProbeMax. A slot that is free may be given to
// another key, and when none is, one whose holder let it expire or died; a token never fits another
// grant, so a stale handle finds `superseded`. Every insertion writes its home slot, so two
// insertions of one key cannot both commit, and an unchanged home proves that a key is still
// absent. In a table that has doubled, a key may also be in a later part (commit/table_parts.h).
#pragma once

#include <string_view>

#include "base/findings.h"
#include "commit/table_parts.h"
#include "lease/slot.h"

namespace casbook::lease {

constexpr uint32_t kProbeMax = commit::Reach::kFirstStepsMax;
constexpr Unit kNoUnit = UINT64_MAX;

struct Key {
  std::string_view name;
  uint64_t hash = 0;  // of the name
  uint32_t seat = 0;

  Key at_seat(uint32_t number) const { return {name, hash, number}; }
  uint64_t word() const { return name.size() | uint64_t{seat} << 8; }
};

class Table {
 public:
  explicit Table(const commit::Store& store);

  Key key_of(std::string_view name) const;
  // Reads the key's slot; if it has none, returns false and has read its home. See Slot::read().
  bool find(const Key& key, commit::Executor* executor, Slot& slot) const;
  // Calls `visit` with each slot in which the name has a holder, expired or not.
  template <class Visit>
  void for_each_holder(const Key& key, commit::Executor* executor, Visit visit) const {
    Slot slot;
    if (!find(key, executor, slot)) return;
    const uint32_t seats = slot.shares().seats;
    if (slot.has_holder()) visit(slot);
    for (uint32_t seat = 1; seat <= seats; ++seat)
      if (find(key.at_seat(seat), executor, slot) && slot.has_holder()) visit(slot);
  }
  // Returns the cell that a caller's handle names, or kNoUnit.
  Unit unit_of(const Lease& lease) const {
    return is_lease(lease.place) ? lease.place : unit_of_ranked(lease);
  }

  Unit home_of(const Key& key) const;
  // The slots that a key may have: the home and the ones after it, in order.
  uint32_t probe_count() const {
    return static_cast<uint32_t>(std::min<uint64_t>(kProbeMax, count_));
  }
  Unit probe(Unit home, uint32_t k) const {
    const Unit unit = home + 8 * k;
    return unit < at(count_) ? unit : unit - 8 * count_;
  }
  // Returns a slot of the key in any part, or kNoUnit if that part has fewer steps.
  Unit probe(const Key& key, commit::Probe place) const;
  bool is_lease(Unit unit) const {
    return (unit - first_) % 8 == 0 && ((unit - first_) / 8 < count_ || (unit - first_) / 8 < count());
  }
  Unit at(uint64_t index) const { return first_ + index * 8; }
  uint64_t count() const { return count_ << doublings(); }
  uint32_t doublings() const { return store_.mapping().count_doublings(arena::GrowingTable::leases); }

 private:
  bool find_behind_home(const Key& key, commit::Executor* executor, Slot& slot) const;
  Unit unit_of_ranked(const Lease& lease) const;

  const commit::Store& store_;
  Unit first_;
  uint64_t count_;  // of part 0
};

// The leases of a book that nothing changes, into one that nobody else sees, with their tokens.
// What nobody holds is taken along where there is room: its slot knows which release was the last.
// bad_argument: those that are held do not fit.
Result<void> carry_over(const commit::Store& from, const commit::Store& to);

// Names, values and holders in bounds, shares counted right. Writes nothing.
void check_leases(const commit::Store& store, base::Findings& findings);

}  // namespace casbook::lease
