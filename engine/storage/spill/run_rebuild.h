// Rebuilds ID runs that are damaged or lost from the records in the archive and the journal.
//
// Payment IDs and refunded sums come back completely, or the rebuild fails. An ended hold comes
// back unless the history lacks the record that placed it. Its ID keeps its answer in either case.
#pragma once

#include "book/spill/run_format.h"
#include "history/timeline.h"

namespace casbook::spill {

// Writes one or more runs that cover the gap. Precondition: the timeline is open.
// Errors: past_missing, damaged, wait_cancelled, those of the disk.
Result<void> rebuild_runs(history::Timeline& timeline, book::SpillRange gap,
                          const std::function<bool()>& must_stop);

}  // namespace casbook::spill
