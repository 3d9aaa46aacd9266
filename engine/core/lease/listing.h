// Lists the holders and waiters of leases. It writes nothing, so it works on a read-only book. Each
// holder is read atomically, but a list is not a snapshot.
#pragma once

#include <vector>

#include "lease/lines.h"
#include "lease/table.h"

namespace casbook::lease {

struct Census {
  uint64_t held = 0, lapsed = 0, waiters = 0;
  std::chrono::nanoseconds longest_wait{};
};

class Listing {
 public:
  // The leases of `self` need no proof of life, which costs a system call.
  Listing(const commit::Store& store, const arena::LifeWatch& watch, arena::AttachmentRef self = {})
      : store_(store), table_(store), owners_(store, self, &watch), lines_(store, owners_) {}
  Listing(const Listing&) = delete;
  Listing& operator=(const Listing&) = delete;

  std::vector<LeaseInfo> holders(std::string_view name) const;
  std::vector<LeaseInfo> all(size_t count_max = SIZE_MAX) const;
  LeaseStatus status(std::string_view name, Position token) const;
  Census count() const;

 private:
  LeaseInfo describe(const Slot& slot, std::span<const Lines::Waiting> waiters) const;
  int64_t deadline_here(const Slot& slot, int64_t now_ns) const;

  const commit::Store& store_;
  Table table_;
  Owners owners_;
  Lines lines_;
};

}  // namespace casbook::lease
