// The book finds the hold of a change or a void by its ID alone. A row also names the hold's
// account and ledger, which shows a mistyped ID before it changes another customer's hold.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Rejects each step with such a row that contradicts its hold, in the book or earlier in the file.
// Errors: io_error, and those of reaching the book.
Result<void> check_hold_rows(Plan& plan, client::CommandBook& book);

}  // namespace casbook::files
