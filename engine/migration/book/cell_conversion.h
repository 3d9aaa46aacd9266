// Fills the cells of today's layout from those of an earlier one. See book/audit/book_copy.h for
// the two stores. `last` is the position of the last record in `from`.
#pragma once

#include <span>

#include "book/spill/spilled_entries.h"

namespace casbook::migration {

// Converts a book with a journal. The table of IDs stays empty, and everything up to `last` counts
// as spilled, so each host must call write_converted_runs() before it keeps the result. Hosts with
// equal books make equal cells. Errors: account_exists, see twin_accounts.h; bad_argument.
Result<void> convert_cells(const commit::Store& from, const commit::Store& to, Position last,
                           int64_t date_ms);
// Converts a book without a journal, whose table gets the IDs among `entries`.
Result<void> convert_cells(const commit::Store& from, const commit::Store& to, Position last,
                           std::span<const book::SpillWords> entries);

// Returns whether the cells show that the book may have used an ID twice, or in two spellings.
bool may_have_reused_ids(const commit::Store& former);
// Returns whether they show that the book was old enough to forget an ID.
bool may_have_forgotten_ids(const commit::Store& former);

}  // namespace casbook::migration
