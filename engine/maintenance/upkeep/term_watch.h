// Warns long before a book has used all of its terms.
#pragma once

#include <cstdint>

namespace casbook::daemon {

class TermWatch {
 public:
  // May be called at any rate.
  void look(uint64_t term);

 private:
  bool has_warned_ = false;
};

}  // namespace casbook::daemon
