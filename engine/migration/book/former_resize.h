// Repeats a resize that an earlier release made. A restore replays across it, and a follower that
// lagged still has to apply it. The records after it name cells, so the copy must be the same.
#pragma once

#include "commit/store.h"

namespace casbook::migration {

struct FormerResize {
  uint64_t horizon = 0;  // Everything up to this position was older than the new window.
  bool is_of_single_host = false;
};

// Does what book::copy_book() does, between two layouts that are not converted.
Result<void> repeat_resize(const commit::Store& from, const commit::Store& to, int64_t date_ms,
                           FormerResize resize);

}  // namespace casbook::migration
