// Warnings that a book is approaching one of its limits.
#pragma once

#include <cstdint>

#include "commit/store.h"

namespace casbook::daemon {

// Warns before the window of payment IDs fills up, which would make the book refuse new payments.
class WindowWatch {
 public:
  static constexpr int64_t kEveryNs = 10'000'000'000;
  // The trouble is raised at the first share, and cleared below the second.
  static constexpr double kWarnFrom = 0.8, kCalmBelow = 0.7;

  // May be called at any rate. Followers do not warn, since they have the leader's window.
  void look(const commit::Store& store, int64_t now_ns);

 private:
  int64_t next_ns_ = 0;
};

// Warns long before a book has used all of its terms.
class TermWatch {
 public:
  // May be called at any rate.
  void look(uint64_t term);

 private:
  bool has_warned_ = false;
};

}  // namespace casbook::daemon
