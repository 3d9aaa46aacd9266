// Huge pages for a design that one process measures alone.
#pragma once

#include <cstdint>

#include <sys/mman.h>

#include "base/assert.h"

namespace casbook::bench {

// Replaces a mapping with zeroed private memory at the same address, and asks for huge pages.
// Shared memory does not get them on most systems. Precondition: `first` is the start of a mapping.
inline void replace_with_huge_pages(void* first, uint64_t bytes) {
  const void* const replaced =
      mmap(first, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
  CASBOOK_ASSERT(replaced == first);
  (void)madvise(first, bytes, MADV_HUGEPAGE);  // a kernel without them gives the book none either
}

}  // namespace casbook::bench
