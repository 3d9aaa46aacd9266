// The book into which work is carried, as the parts of a carry-over share it.
#pragma once

#include <thread>

#include <casbook/session.h>

#include "api/book_impl.h"
#include "base/clock.h"
#include "maintenance/carry/carry_over.h"
#include "maintenance/carry/work_since_fork.h"

namespace casbook::carry {

constexpr std::chrono::milliseconds kCarryTimeout = std::chrono::minutes(1);
// The run waits for the disk once, at its end.
constexpr Until kCarriedUntil{Level::memory, kCarryTimeout};
inline const ChangeOptions kCarriedChange{Level::memory, kCarryTimeout};

// Returns whether an error is the book's answer to the request, and not a failure of the run.
bool is_answer(const Error& error);

// Repeats a call for as long as the book has no room for it.
template <class Call>
auto call_with_retries(Call call) -> decltype(call()) {
  const int64_t until_ns = base::monotonic_ns() + std::chrono::nanoseconds(kCarryTimeout).count();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(5))) {
    auto answer = call();
    if (answer || answer.error().code != Code::backpressure || base::monotonic_ns() >= until_ns)
      return answer;
  }
}

struct CarryTarget {
  Book& book;
  Session& session;
  const ReportChange& report_change;
  Lease lease_of_runs;
  WorkSinceFork later;
  CarryTotals totals{};

  std::shared_ptr<api::Core> core() const { return BookAccess::core_of(book); }
  void report(const ChangedAnswer& change) {
    ++totals.changed;
    report_change(change);
  }
};

}  // namespace casbook::carry
