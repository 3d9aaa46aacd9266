// Estimates how full the table of payment IDs is.
//
// A long ID takes two entries of a bucket and can leave one unusable, so it counts as five. With
// that weight, a table at its configured capacity refuses fewer than one ID in a million, even if
// IDs stay a sixth longer than the window.
#pragma once

#include <chrono>
#include <optional>

#include "commit/store.h"

namespace casbook::book {

constexpr uint64_t kLongIdWeight = 5;

struct WindowFill {
  double share = 0;  // of the configured capacity
  // The time until the table is full at the recent rate, or nothing if it never fills.
  std::optional<std::chrono::milliseconds> full_in{};
};
// Samples a few thousand buckets across the table, which takes a few milliseconds.
WindowFill estimate_window_fill(const commit::Store& store);
// Returns WindowFill::share from a smaller sample. Cost: some 100 us.
double estimate_window_share(const commit::Store& store);

}  // namespace casbook::book
