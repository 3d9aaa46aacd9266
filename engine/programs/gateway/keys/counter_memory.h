// The highest number that this gateway has returned for each counter.
//
// A counter that was deleted, has expired or was set back repeats its numbers, and the payments of
// the old and the new holder then look the same. The book cannot remember such counters, because a
// deletion must free the counter's place.
#pragma once

#include <list>
#include <string>
#include <unordered_map>

#include <casbook/lease.h>

namespace casbook::gateway {

// Holds the counters that were incremented most recently, in about 25 MiB.
class CounterMemory {
 public:
  static constexpr size_t kCountersMax = 1 << 17;

  struct Counter {
    std::string lease;
    int64_t highest = 0;
    Position token{};       // of the INCR that first returned `highest`
    bool is_fence = false;  // a payment has named it, so its numbers are fencing tokens
  };

  // Returns null for an unknown counter. The result is valid until the next remember().
  Counter* find(std::string_view lease);
  // Precondition: the INCR has committed at `token`.
  void remember(std::string_view lease, int64_t number, Position token);

 private:
  std::list<Counter> counters_;  // the most recent is last
  std::unordered_map<std::string_view, std::list<Counter>::iterator> by_lease_;
};

}  // namespace casbook::gateway
