// Ends the holds that are due, so that balances and the feed are right without a command.
//
// A reader is shown a hold as due only once a durable tick proves it (age.h, G3). An expiry shows
// the same, so a due hold first causes a tick, and is ended when that tick is durable.
#pragma once

#include "api/core.h"
#include "book/pay/due_holds.h"

namespace casbook::daemon {

class HoldExpiry {
 public:
  // Holds that fall due within this time share one tick.
  static constexpr int64_t kTickGapNs = 100'000'000;
  // These two bound the time for which one look keeps the daemon from its other duties.
  static constexpr int64_t kScanBudgetNs = 50'000'000;
  static constexpr uint32_t kCellsPerScan = 1 << 16;

  // `core` must outlive this.
  explicit HoldExpiry(const api::Core& core) : core_(core), due_(core.store, core.tables) {}

  // Called often, and only while this host leads the book or keeps it alone.
  void look();

 private:
  void expire_due(int64_t age_ms);

  const api::Core& core_;
  book::DueHolds due_;
  int64_t next_tick_ns_ = 0;
};

}  // namespace casbook::daemon
