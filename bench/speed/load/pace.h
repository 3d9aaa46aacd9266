// Says how many requests a caller sends, how many at a time, and when.
#pragma once

#include <algorithm>
#include <atomic>
#include <cmath>
#include <cstdint>

namespace casbook::load {

// A caller gives up if a request keeps failing for so long.
constexpr int64_t kRetryNsMax = 60'000'000'000;

// A run ends at whichever of its two limits comes first.
struct Pace {
  double seconds = 3600;
  uint64_t count = UINT64_MAX;
  uint64_t batch_max = 8189;  // the most transfers that TigerBeetle takes in one request
  // If this is not 0, the caller sends single requests with tags, and keeps up to so many open.
  uint32_t window = 0;
  // Requests a second, or 0 for full load. With a rate, a batch has all requests that are due, and
  // the run lasts until every request that was due within `seconds` has its answer.
  double rate = 0;
  // If this is not 0, one attempt at a batch of plain payments is due in each such period. It has
  // the failed requests of the last one, and new ones. Some requests never get an answer.
  uint32_t patience_ms = 0;
  bool expects_failovers = false;  // A host then resends requests, and may report them as replayed.
  const std::atomic<int64_t>* end_ns = nullptr;  // No request is due after it. It can be lowered.

  // Returns the most requests that the run may have.
  uint64_t count_requests() const {
    return rate > 0 ? std::min<uint64_t>(count, std::ceil(rate * seconds)) : count;
  }
};

}  // namespace casbook::load
