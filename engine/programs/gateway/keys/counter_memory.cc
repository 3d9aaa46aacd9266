#include "gateway/keys/counter_memory.h"

#include "base/assert.h"

namespace casbook::gateway {

CounterMemory::Counter* CounterMemory::find(std::string_view lease) {
  const auto found = by_lease_.find(lease);
  return found == by_lease_.end() ? nullptr : &*found->second;
}

void CounterMemory::remember(std::string_view lease, int64_t number, Position token) {
  CASBOOK_ASSERT(!lease.empty());
  if (const auto found = by_lease_.find(lease); found != by_lease_.end()) {
    counters_.splice(counters_.end(), counters_, found->second);
    Counter& counter = counters_.back();
    if (number <= counter.highest) return;
    counter.highest = number;
    counter.token = token;
    return;
  }
  if (counters_.size() == kCountersMax) {
    by_lease_.erase(counters_.front().lease);
    counters_.pop_front();
  }
  const auto added = counters_.insert(counters_.end(), {std::string(lease), number, token});
  by_lease_.emplace(added->lease, added);
}

}  // namespace casbook::gateway
