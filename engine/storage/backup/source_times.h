// Finds where a time begins in the source of a restore, by the rule of history/calendar.h.
#pragma once

#include "backup/restore_source.h"
#include "history/calendar.h"

namespace casbook::backup {

struct SourceCut {
  past::Cut cut;
  // Missing records between the two dated records at the cut, which may be on either side of it.
  std::optional<past::Range> gap{};
};

// Where records are missing, the time of a checkpoint stands in for them. Errors: damaged.
Result<SourceCut> find_source_cut(const RestoreSource& source, int64_t time_ms);

}  // namespace casbook::backup
