// A write set takes 24 KiB of stack. A function that may commit an eviction before its own change
// gets its set here, so that a call has one at a time.
#pragma once

#include "commit/write_set.h"

namespace casbook::lease {

template <class Use>
[[gnu::noinline, gnu::flatten]] auto with_write_set(Use use) {
  commit::WriteSet set;
  return use(set);
}

}  // namespace casbook::lease
