// Takes records from a book's record ring into the body of a log entry.
#pragma once

#include "journal/record_body.h"

namespace casbook::journal {

// Adds the records from `from_lsn` on to the empty `body`, as many of one term as fit. Returns
// false if the log has no more. `destination` completes "before it was ..." in an error.
// Errors: overrun (the ring has lost a record), damaged.
Result<bool> take_records(const commit::Store& store, uint64_t from_lsn, BodyWriter& body,
                          size_t bytes_max, const char* destination);

}  // namespace casbook::journal
