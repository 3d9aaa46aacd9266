// Warns before the window of payment ids is full: payments are refused then until ids have left it.
#pragma once

#include "commit/store.h"

namespace casbook::daemon {

class WindowWatch {
 public:
  static constexpr int64_t kEveryNs = 10'000'000'000;
  // A trouble from the first on, until it is below the second.
  static constexpr double kWarnFrom = 0.8, kCalmBelow = 0.7;

  // May be called at any rate. Only where payments are accepted: the hosts of a group have one
  // window.
  void look(const commit::Store& store, int64_t now_ns);

 private:
  int64_t next_ns_ = 0;
};

}  // namespace casbook::daemon
