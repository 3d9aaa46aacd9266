// The words with which releases 0.1 to 0.5 let payment IDs expire. Nothing writes them today.
#pragma once

#include "arena/layout.h"

namespace casbook::migration {

// In the book's cell.
enum FormerBookWord : uint32_t {
  kEvictionDate = 2,  // Release 0.1 evicted the IDs before this date.
  kMarks = 6,         // Each mark is an age. Its version is the position of that tick.
  kMarksEnd = 14,
  kSpellings = 14,  // kSomeSpellings if the table had IDs in a spelling of release 0.1
};
constexpr uint64_t kSomeSpellings = 1;

// In cell 0 of the table of holds.
enum FormerHoldWord : uint32_t {
  kFirstSpill = 8,  // Its version is the position of the first spill.
  kTickWindow = 9,  // the window at the last tick
};
// book::kScopesBegun had a lower value until the book took payment IDs that belong to a slot.
constexpr uint64_t kHasScopes = 2;

constexpr uint64_t kWindowForeverMs = uint64_t{73'200} * 24 * 3'600'000;

constexpr bool is_finite_window(uint64_t window_ms) {
  return window_ms != 0 && window_ms != kWindowForeverMs;
}
constexpr bool has_finite_window(const arena::Geometry& geometry) {
  return is_finite_window(geometry.former_window_ms);
}

}  // namespace casbook::migration
