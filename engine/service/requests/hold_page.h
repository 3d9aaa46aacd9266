// One page of a list of open holds.
#pragma once

#include <algorithm>
#include <vector>

#include <casbook/hold.h>

#include "base/assert.h"

namespace casbook::service {

struct HoldPage {
  std::vector<HoldInfo> holds;
  Position next{};  // {} after the last page
};

// Returns the oldest holds after a position. Holds can share a position, and a page never separates
// those.
inline HoldPage cut_hold_page(std::vector<HoldInfo> holds, Position after, uint32_t count) {
  CASBOOK_ASSERT(count > 0);
  std::erase_if(holds, [&](const HoldInfo& hold) { return hold.placed <= after; });
  std::ranges::stable_sort(holds, {}, [](const HoldInfo& hold) { return hold.placed.value; });
  size_t size = count;
  while (size < holds.size() && holds[size].placed == holds[size - 1].placed) ++size;
  if (size >= holds.size()) return {std::move(holds)};
  return {{holds.begin(), holds.begin() + static_cast<ptrdiff_t>(size)}, holds[size - 1].placed};
}

}  // namespace casbook::service
