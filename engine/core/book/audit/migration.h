// Copies a book into tables of another size or format. Ledgers and accounts keep their indexes. The
// hash tables (the directory, payment IDs and holds) are filled again. Every word keeps its
// version, so receipts and fencing tokens remain valid.
//
// The copy fails unless every ID within the window fits. An expired ID is copied only if its home
// bucket has room, and spilled IDs stay on disk. Because IDs change buckets, every new bucket gets
// the latest GONE date (payment_ids.h) of all the old ones.
#pragma once

#include <optional>

#include "commit/store.h"

namespace casbook::book {

// The only time input of migrate_book(). With equal times, hosts with equal books make equal cells.
struct MigrationTime {
  int64_t date_ms = 0;   // the date that the book expects from its age
  uint64_t horizon = 0;  // everything up to this position is older than the new window
};

// Copies the book as of `time`, by default now, and returns the time used. `from` must not change
// meanwhile. `to` must be private to the caller, with its cells formatted but not its log.
// Errors: bad_argument if a table is too small; payment_window_full if a wrong clock caused the
// eviction of future-dated IDs, whose buckets must stay known for one more window.
Result<MigrationTime> migrate_book(const commit::Store& from, const commit::Store& to,
                                   const std::optional<MigrationTime>& time = {});

// Lets the next tick in `to` see that `from` had a shorter window, even if no tick has recorded
// that window (age.h). That happens when a stopped book is resized. A cluster is resized only while
// it runs, and its hosts must not call this, because release 0.3 would make other cells.
// Precondition: migrate_book() has succeeded.
void carry_shorter_window(const commit::Store& from, const commit::Store& to);

// A crowded table need not fit into one of the same size when it is entered in another order. If
// `entered` says that it did not, and the size is the same, this copies the cells as they stand.
// Otherwise it returns `entered`. Entering comes first, because it frees room and because the hosts
// of a cluster must make the same cells as release 0.3.
Result<void> copy_table_unless(Result<void> entered, const commit::Store& from,
                               const commit::Store& to, arena::CellTable table);

}  // namespace casbook::book
