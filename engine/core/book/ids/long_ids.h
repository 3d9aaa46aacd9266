// When a book takes payment IDs of more than 40 bytes.
//
// Release 0.2 refuses such an ID as a bad argument, even in the retry of a payment that was made.
// So the book must have format 9, which that release cannot open, and in a cluster no member may be
// running that release. Before its first such payment, a book notes in a commit that this was so.
// From then on it does not matter whether the leader has met every member.
#pragma once

#include <casbook/result.h>

#include "book/layout.h"
#include "log/log_writer.h"

namespace casbook::book {

// Other features that release 0.2 cannot read have the same condition. Errors name them by `what`.
constexpr const char* kLongIds = "payment IDs of more than 40 bytes";

// Writes nothing. Errors: format_older.
Result<void> check_long_ids(const commit::Store& store, const Tables& tables,
                            const char* what = kLongIds);

// As check_long_ids(), and then commits the note unless the book has it. The note is one ordinary
// commit, and has no other crash windows. Further errors: those of failure_of().
Result<void> admit_long_ids(log::LogWriter& writer, const Tables& tables,
                            const char* what = kLongIds);

}  // namespace casbook::book
