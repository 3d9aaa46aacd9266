// Keeps the age of a book in which nobody pays, and tells when the host's clock and the book's date
// disagree: money does not depend on that clock, but dates in the log and ids from the future do.
#pragma once

#include "api/core.h"
#include "book/ids/age.h"

namespace casbook::daemon {

// The wall clock, and whether the kernel is told that it is kept synchronised (adjtimex).
book::HostClock read_host_clock();

class ClockWatch {
 public:
  static constexpr int64_t kLookNs = 1'000'000'000;
  static constexpr int64_t kTickNs = 30'000'000'000;

  // Called now and then. `may_commit`: this host leads the book, or keeps it alone.
  void look(const api::Core& core, bool may_commit);

 private:
  static void tell(int64_t ahead_ms, bool is_synchronised);

  int64_t next_look_ns_ = 0, next_tick_ns_ = 0;
};

}  // namespace casbook::daemon
