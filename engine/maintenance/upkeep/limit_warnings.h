// Warnings that a book is approaching one of its limits.
#pragma once

#include <cstdint>

namespace casbook::daemon {

// Warns long before a book has used all of its terms.
class TermWatch {
 public:
  // May be called at any rate.
  void look(uint64_t term);

 private:
  bool has_warned_ = false;
};

}  // namespace casbook::daemon
