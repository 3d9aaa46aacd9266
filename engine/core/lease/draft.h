// The cells of a commit that involves several: a lease with its home, its seat, or other leases.
#pragma once

#include <algorithm>
#include <span>

#include "lease/slot.h"

namespace casbook::lease {

// Keeps each cell once, since one key's home may be another's slot.
class Draft {
 public:
  static constexpr uint32_t kSlotsMax = 2 * kLeaseStepNamesMax;  // a slot and a home for each

  explicit Draft(std::span<Slot> room) : room_(room) {}

  // Returns the draft's copy of a cell that was read.
  Slot& add(const Slot& slot) {
    const uint32_t index = index_of(slot.unit());
    CASBOOK_ASSERT(index < room_.size());
    if (index == count_) room_[count_++] = slot;
    is_torn_ |= room_[index].version() != slot.version();
    return room_[index];
  }
  // The same, and no other key of this draft gets the cell.
  Slot& claim(const Slot& slot) {
    claimed_ |= uint64_t{1} << index_of(slot.unit());
    return add(slot);
  }
  bool is_claimed(Unit unit) const { return claimed_ >> index_of(unit) & 1; }
  // A cell was read at two versions: plan again.
  bool is_torn() const { return is_torn_; }

  // In the order of the cells, which spares the set the sorting of its entries.
  void add_to(commit::WriteSet& set) const {
    const Slot* sorted[kSlotsMax];
    for (uint32_t i = 0; i < count_; ++i) sorted[i] = &room_[i];
    std::sort(sorted, sorted + count_,
              [](const Slot* one, const Slot* other) { return one->unit() < other->unit(); });
    for (uint32_t i = 0; i < count_; ++i) sorted[i]->add_to(set);
  }

 private:
  uint32_t index_of(Unit unit) const {
    uint32_t index = 0;
    while (index < count_ && room_[index].unit() != unit) ++index;
    return index;
  }

  std::span<Slot> room_;
  uint32_t count_ = 0;
  uint64_t claimed_ = 0;
  bool is_torn_ = false;
};

}  // namespace casbook::lease
