// Memory from aligned_alloc(), as direct I/O needs it.
#pragma once

#include <cstddef>
#include <cstdlib>

namespace casbook::journal {

struct Free {
  void operator()(std::byte* memory) const { std::free(memory); }
};

}  // namespace casbook::journal
