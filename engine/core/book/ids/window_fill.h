// How full the window of payment ids is, and how many ids it takes.
//
// A longer id takes two entries of a bucket, and leaves one over. Counted as five, a table that is
// as full as was asked for, and has ids that stay a sixth longer than the window, refuses fewer
// than one in a million: where no bucket of its chain has room.
#pragma once

#include <chrono>
#include <optional>

#include "commit/store.h"

namespace casbook::book {

constexpr uint64_t kLongIdWeight = 5;

struct WindowFill {
  double share = 0;  // of what was asked for at creation
  // When that is 1 if payments go on as fast as the last did; nothing: never at that rate.
  std::optional<std::chrono::milliseconds> full_in{};
};
// From some thousand buckets all over the table. Cost: some ms.
WindowFill estimate_window_fill(const commit::Store& store);
// Returns WindowFill::share from a smaller sample. Cost: some 100 us.
double estimate_window_share(const commit::Store& store);

}  // namespace casbook::book
