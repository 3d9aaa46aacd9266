// Collects the cells of a lease commit that has several, such as a lease, its home and its seat.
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
  // Works like add(), and keeps other keys of this draft from taking the cell.
  Slot& claim(const Slot& slot) {
    claimed_ |= uint64_t{1} << index_of(slot.unit());
    return add(slot);
  }
  bool is_claimed(Unit unit) const { return claimed_ >> index_of(unit) & 1; }
  // Returns whether a cell was read at two versions, in which case the caller must plan again.
  bool is_torn() const { return is_torn_; }

  // Adds the cells in ascending order, so that the write set need not sort its entries.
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
