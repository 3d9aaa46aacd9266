// Renumbers the cells of a book that no other process or thread can see.
#pragma once

#include "commit/store.h"
#include "history/stored.h"

namespace casbook::renumber {

// `history` has the records of this book, before they are renumbered. After an error the cells are
// unusable. Errors: book_full, if the table of holds is too full; read errors.
Result<void> renumber_cells(const commit::Store& store, const past::Stored& history);

}  // namespace casbook::renumber
