// A book goes on in tables of another size, or of another format. What stands by its number keeps
// it: ledgers and accounts. What stands where a hash says is entered anew: the directory, payment
// ids, holds. Every word keeps its version, so receipts and tokens say what they said.
//
// Ids that are inside the window find room, or it fails; one that has left it is taken along
// where its home has room. GONE (payment_ids.h) is of a bucket, and the ids of one come
// into others: each gets the newest of all, which is as old as the window. What has been spilled
// stays on disk, and is not entered.
#pragma once

#include <optional>

#include "commit/store.h"

namespace casbook::book {

// All that carry_over() knows of time. Given the same, hosts with equal books make equal cells.
struct CarryTime {
  int64_t date_ms = 0;   // that the book expects
  uint64_t horizon = 0;  // everything up to this position is older than the new window
};

// Copies the book as of `time`, or of now, and returns that time.
// Nothing changes in `from`, and nobody else sees `to`, whose cells are formatted and whose log is
// not. Errors: bad_argument: what does not fit; payment_window_full: ids dated ahead have left the
// book while a clock was wrong, so where they stood has to be known until the window is over.
Result<CarryTime> carry_over(const commit::Store& from, const commit::Store& to,
                             const std::optional<CarryTime>& time = {});

// Lets the next tick in `to` see that `from` had a shorter window, even if no tick has recorded
// that window (age.h). That happens when a stopped book is resized. A cluster is resized only while
// it runs, and its hosts must not call this, because release 0.3 would make other cells.
// Precondition: carry_over() has succeeded.
void carry_shorter_window(const commit::Store& from, const commit::Store& to);

// A crowded table need not fit into one of the same size when it is entered in another order. If
// `entered` says that it did not, and the size is the same, this copies the cells as they stand.
// Otherwise it returns `entered`. Entering comes first, because it frees room and because the hosts
// of a cluster must make the same cells as release 0.3.
Result<void> copy_table_unless(Result<void> entered, const commit::Store& from,
                               const commit::Store& to, arena::CellTable table);

}  // namespace casbook::book
