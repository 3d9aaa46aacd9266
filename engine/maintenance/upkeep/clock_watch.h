// Advances the age of an idle book, and warns if the host's clock disagrees with the book's date.
// Money does not depend on that clock, but logged dates and the check for future IDs do.
#pragma once

#include "api/core.h"
#include "book/ids/age.h"

namespace casbook::daemon {

// Returns the wall clock, and whether the kernel considers it synchronised (adjtimex).
book::HostClock read_host_clock();

class ClockWatch {
 public:
  static constexpr int64_t kLookNs = 1'000'000'000;
  static constexpr int64_t kTickNs = 30'000'000'000;

  // Call it periodically. `may_commit` is true on a leader or a single host.
  void look(const api::Core& core, bool may_commit);

 private:
  static void tell(int64_t ahead_ms, bool is_synchronised);

  int64_t next_check_ns_ = 0, next_tick_ns_ = 0;
};

}  // namespace casbook::daemon
